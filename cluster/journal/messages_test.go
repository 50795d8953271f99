package journal

import (
	"bytes"
	"cmp"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"netbank/cluster/journal/command"
)

// canonicalFields returns each field of a message with a value, as every release must encode it: by number, with the
// shortest varints, and repeated numbers packed. Of a oneof it takes the first case.
func canonicalFields(t *testing.T, message protoreflect.MessageDescriptor) (encoded [][]byte) {
	var fields []protoreflect.FieldDescriptor
	for i := range message.Fields().Len() {
		if f := message.Fields().Get(i); f.ContainingOneof() == nil || f.ContainingOneof().Fields().Get(0) == f {
			fields = append(fields, f)
		}
	}
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	for _, f := range fields {
		kind, value := protowire.VarintType, []byte{1}
		switch f.Kind() {
		case protoreflect.MessageKind:
			kind, value = protowire.BytesType, slices.Concat(canonicalFields(t, f.Message())...)
		case protoreflect.StringKind, protoreflect.BytesKind:
			kind = protowire.BytesType
		case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
			kind, value = protowire.Fixed32Type, protowire.AppendFixed32(nil, 1)
		case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
			kind, value = protowire.Fixed64Type, protowire.AppendFixed64(nil, 1)
		}
		if kind == protowire.BytesType || f.IsPacked() {
			kind, value = protowire.BytesType, protowire.AppendBytes(nil, value)
		}
		if f.IsMap() {
			t.Errorf("%s is a map, which is encoded in random order; use a repeated field, and keep it sorted", f.FullName())
		}
		encoded = append(encoded, append(protowire.AppendTag(nil, f.Number(), kind), value...))
	}
	return encoded
}

// Messages are stored, and the stores of all coordinators must be equal, also during an upgrade. Neither protobuf nor
// vtprotobuf promises the same bytes from one version to the next.
func TestMessages_HaveOneEncoding(t *testing.T) {
	messages := command.File_journal_proto.Messages()
	for i := range messages.Len() {
		name, fields := messages.Get(i).FullName(), canonicalFields(t, messages.Get(i))
		kind, err := protoregistry.GlobalTypes.FindMessageByName(name)
		if err != nil {
			t.Fatal(err)
		}
		message := kind.New().Interface().(interface {
			MarshalVT() ([]byte, error)
			UnmarshalVT([]byte) error
		})
		want := slices.Concat(fields...)
		slices.Reverse(fields) // the order in which they arrive must not matter
		if err := message.UnmarshalVT(slices.Concat(fields...)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got, err := message.MarshalVT(); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is encoded as\n%x, %v, want\n%x", name, got, err, want)
		}
	}
}

func TestStoredMessage_KeepsItsBytesInStoreAndSnapshot(t *testing.T) {
	b := newGuardedBank(t)
	c := wrap(named("command", "off"), ruling(false, "ann"))
	sent, _ := c.MarshalVT() // as in the stream and the log
	b.apply(b.term, c)
	b.restart()
	if !b.m.get(requestKey(1)) || !bytes.HasSuffix(b.m.value, sent) {
		t.Fatalf("%x was sent, and %x is stored", sent, b.m.value)
	}
	if again, _ := b.m.Requests(b.now)[0].Command.MarshalVT(); !bytes.Equal(again, sent) {
		t.Errorf("%x was sent, and %x would be sent on", sent, again)
	}
}
