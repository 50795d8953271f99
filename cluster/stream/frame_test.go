package stream

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

func call(id uint64, command []byte) *wire.Message {
	return &wire.Message{Body: &wire.Message_Call{Call: &wire.Call{
		Id: id, Kind: wire.Kind_KIND_AUTHORISE, Urgent: true, Class: 1, Weight: 1, BudgetUs: 10_000_000, SentUs: 77, Command: command,
	}}}
}

// samples returns one message of each kind, with every field that a node sets.
func samples() []*wire.Message {
	id := make([]byte, 16)
	p := &wire.Payment{Id: id, State: 2, Version: 3, AmountMinor: 1990, Currency: "CNY", DebtorAccount: "6222", Stan: 7, Rrn: "AB0000000001"}
	return []*wire.Message{
		{Body: &wire.Message_Hello{Hello: &wire.Hello{VersionMin: 1, VersionMax: 2, Cluster: "c", Node: 2, Role: wire.Role_ROLE_WORKER, Incarnation: 9, HighestTerm: 4}}},
		{Body: &wire.Message_Welcome{Welcome: &wire.Welcome{Version: 1, Term: 4, Levels: &wire.Levels{Words: []uint64{0, 1, 2, 3, 4}}}}},
		{Body: &wire.Message_Elsewhere{Elsewhere: &wire.Elsewhere{Node: 3, Term: 5, Why: "it does not lead"}}},
		call(1, []byte{10, 2, 1, 2}),
		{Body: &wire.Message_Withdraw{Withdraw: &wire.Withdraw{Id: 1, Payment: id}}},
		{Body: &wire.Message_Result{Result: &wire.Result{Id: 1, Verdict: 2, Payment: p, Access: &wire.Access{Epoch: 1, Lanes: []*wire.Lane{{Failures: 2}}}}}},
		{Body: &wire.Message_Go{Go: &wire.Go{Id: 1, Term: 4, SentUs: 77, GoodForUs: 2_000_000, Payment: p}}},
		{Body: &wire.Message_Answered{Answered: &wire.Answered{Id: 1, Payment: id, Silent: true, Late: true, ElapsedUs: 5, Next: &wire.Call{Id: 2, Command: []byte{1}}}}},
		{Body: &wire.Message_Levels{Levels: &wire.Levels{Words: []uint64{1, 2}}}},
		{Body: &wire.Message_Heartbeat{Heartbeat: &wire.Heartbeat{Term: 4, Applied: 99}}},
		{Body: &wire.Message_Open{Open: &wire.Open{UpUs: 1, Seats: []*wire.Seat{{Id: 3, Class: 4, Weight: .2, AgeUs: 6, Silent: true}}}}},
		{Body: &wire.Message_Leaving{Leaving: &wire.Leaving{}}},
	}
}

func TestFrame_CarriesEveryMessage(t *testing.T) {
	var b batch
	for _, m := range samples() {
		if err := b.add(m); err != nil {
			t.Fatal(err)
		}
	}
	body, err := readFrame(bytes.NewReader(b.bytes), nil)
	if err != nil {
		t.Fatal(err)
	}
	// The frame must agree with the schema.
	var frame wire.Frame
	if err := frame.UnmarshalVT(body); err != nil {
		t.Fatal(err)
	}
	got, err := decode(body)
	if err != nil || len(got) != len(samples()) || len(frame.Messages) != len(got) {
		t.Fatalf("%d messages, by the schema %d, want %d: %v", len(got), len(frame.Messages), len(samples()), err)
	}
	clear(body) // decoded messages must not refer to the buffer
	for i, want := range samples() {
		if !proto.Equal(got[i], want) || !proto.Equal(frame.Messages[i], want) {
			t.Errorf("message %d: got %v, want %v", i, got[i], want)
		}
	}
}

func TestEverythingIsBounded_Frames(t *testing.T) {
	var b batch
	want := 0
	for range 100 {
		for _, size := range []int{1, 60_000, 300} {
			if err := b.add(call(uint64(want), make([]byte, size))); err != nil {
				t.Fatal(err)
			}
			want++
		}
	}
	for range FrameMessagesMax + 3 {
		if err := b.add(&wire.Message{}); err != nil {
			t.Fatal(err)
		}
		want++
	}
	frames, got := 0, 0
	for in := bytes.NewReader(b.bytes); in.Len() > 0; frames++ {
		body, err := readFrame(in, nil)
		if err != nil || len(body) > FrameBytesMax {
			t.Fatalf("a frame of %d bytes: %v", len(body), err)
		}
		all, err := decode(body)
		if err != nil {
			t.Fatal(err)
		}
		got += len(all)
	}
	if got != want || frames < 7 {
		t.Errorf("%d messages in %d frames, want %d in at least 7", got, frames, want)
	}
	was := len(b.bytes)
	if err := b.add(call(1, make([]byte, FrameBytesMax))); err == nil || len(b.bytes) != was {
		t.Errorf("a message larger than a frame: %v", err)
	}
}

func TestReadFrame_RefusesInvalidFrames(t *testing.T) {
	f := func(raw []byte, want error) {
		t.Helper()
		body, err := readFrame(bytes.NewReader(raw), nil)
		if err == nil {
			_, err = decode(body)
		}
		if !errors.Is(err, want) {
			t.Errorf("%x: %v, want %v", raw[:min(len(raw), 12)], err, want)
		}
	}
	frame := func(body ...byte) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
	}
	f(nil, io.EOF)
	f([]byte{0, 0}, io.ErrUnexpectedEOF)
	f([]byte("GET / HTTP/1.1\r\n"), ErrFrame)
	f([]byte{0, 0, 0, 9, 1}, io.ErrUnexpectedEOF)
	f(binary.BigEndian.AppendUint32(nil, FrameBytesMax+1), ErrFrame)
	f(frame(), nil)
	f(frame(0x0a), ErrFrame)
	f(frame(0x0a, 5, 1), ErrFrame)
	f(frame(0x12, 0), ErrFrame)
	f(frame(0x0a, 2, 0x22, 9), ErrFrame)
	f(frame(append([]byte{0x0a}, bytes.Repeat([]byte{0xff}, 10)...)...), ErrFrame)
	f(frame(bytes.Repeat([]byte{0x0a, 0}, FrameMessagesMax+1)...), ErrFrame)
}

func FuzzFrame(f *testing.F) {
	var b batch
	for _, m := range samples() {
		var one batch
		if one.add(m) != nil || b.add(m) != nil {
			f.Fatal("a sample does not fit into a frame")
		}
		f.Add(one.bytes)
	}
	f.Add(b.bytes)
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		body, err := readFrame(bytes.NewReader(raw), nil)
		if err != nil {
			return
		}
		all, err := decode(body)
		if err != nil {
			return
		}
		var again batch
		for _, m := range all {
			if err := again.add(m); err != nil {
				t.Fatal(err)
			}
			if r := m.GetResult(); r != nil {
				if p, err := TakePayment(r.Payment); err == nil && r.Payment != nil && !proto.Equal(PutPayment(&p), r.Payment) && len(r.Payment.ProtoReflect().GetUnknown()) == 0 {
					t.Errorf("payment %v came back as %v", r.Payment, PutPayment(&p))
				}
				_, _ = TakeAccess(r.Access)
			}
		}
		if len(all) == 0 {
			return
		}
		if body, err = readFrame(bytes.NewReader(again.bytes), nil); err != nil {
			t.Fatal(err)
		}
		back, err := decode(body)
		if err != nil || len(back) != len(all) {
			t.Fatalf("%d messages became %d: %v", len(all), len(back), err)
		}
	})
}

// roundTrip fills every field of a record, lets restrict narrow the values to those that may be sent, and expects the same record
// after encoding and decoding.
func roundTrip[R any, W proto.Message](t *testing.T, put func(*R) W, take func(W) (R, error), restrict func(*R)) {
	t.Run(reflect.TypeFor[R]().Name(), rapid.MakeCheck(func(t *rapid.T) {
		var want R
		fill(t, reflect.ValueOf(&want).Elem())
		if restrict != nil {
			restrict(&want)
		}
		sent := put(&want)
		raw, err := proto.Marshal(sent)
		received := sent.ProtoReflect().New().Interface().(W)
		if err = errors.Join(err, proto.Unmarshal(raw, received)); err != nil {
			t.Fatal(err)
		}
		if got, err := take(received); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, want %+v: %v", got, want, err)
		}
	}))
}

// infallible gives a decoder that cannot fail the signature of the others.
func infallible[W, R any](take func(W) R) func(W) (R, error) {
	return func(w W) (R, error) { return take(w), nil }
}

// The records that package cluster encodes itself have a test of the same name there.
func TestEveryRecordSurvivesEncoding(t *testing.T) {
	roundTrip(t, PutPayment, TakePayment, func(p *journal.Payment) {
		p.State, p.Kind = 1+p.State%journal.StateReversing, p.Kind%(journal.KindMandate+1)
	})
	roundTrip(t, PutMandate, TakeMandate, func(m *journal.Mandate) { m.Status = 1 + m.Status%journal.MandateExpired })
	roundTrip(t, PutPartner, TakePartner, func(p *journal.Partner) {
		p.WebhookSecretSealed = nil // only workers are sent partners, and they sign no webhooks
	})
	roundTrip(t, PutAccess, TakeAccess, nil)
	roundTrip(t, PutCustomer, infallible(TakeCustomer), nil)
	roundTrip(t, PutKey, infallible(TakeKey), nil)
	roundTrip(t, func(b *journal.Block) *wire.Block { return PutBlock(*b) }, infallible(TakeBlock), nil)
}

func TestIdentityAndWelcome_SurviveTheHandshake(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		var who Identity
		var want Welcomed
		fill(r, reflect.ValueOf(&who).Elem())
		fill(r, reflect.ValueOf(&want).Elem())
		who.Node, who.Incarnation, want.Term = 2, max(who.Incarnation, 1), max(want.Term, 1)
		var got Welcomed
		var err error
		synctest.Test(t, func(t *testing.T) {
			_, got, err = shake(t, who.Cluster, who, func(l *Link) { l.Welcome(want) }) // it compares the identity
		})
		if err != nil || !reflect.DeepEqual(got, want) {
			r.Fatalf("got %+v, want %+v: %v", got, want, err)
		}
	})
}

func TestTakePayment_RefusesAShortIDAndAcceptsNoPayment(t *testing.T) {
	if _, err := TakePayment(&wire.Payment{Id: []byte{1}, State: 1}); err == nil || !strings.Contains(err.Error(), "1 bytes") {
		t.Errorf("got %v", err)
	}
	if p, err := TakePayment(nil); err != nil || p != (journal.Payment{}) || PutPayment(&p) != nil {
		t.Errorf("no payment: %v", err)
	}
}

// fill draws a value for every field, so that the test detects fields that were added to the journal but are not
// encoded here.
func fill(t *rapid.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(t, v.Field(i))
		}
	case reflect.Slice:
		n := rapid.IntRange(1, 3).Draw(t, "length") // never empty, because the encoding does not tell empty from nil
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			fill(t, v.Index(i))
		}
	case reflect.String:
		v.SetString(rapid.StringMatching(`[a-zA-Z0-9中]{0,12}`).Draw(t, "text"))
	case reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, "bool"))
	case reflect.Int32:
		v.SetInt(int64(rapid.Int32().Draw(t, "int32")))
	case reflect.Int64:
		v.SetInt(rapid.Int64().Draw(t, "int"))
	case reflect.Uint8:
		v.SetUint(uint64(rapid.Uint8().Draw(t, "byte")))
	case reflect.Uint32:
		v.SetUint(uint64(rapid.Uint32().Draw(t, "uint32")))
	case reflect.Uint64:
		v.SetUint(rapid.Uint64().Draw(t, "uint64"))
	default:
		t.Fatalf("this test cannot fill a field of kind %v; add it here", v.Kind())
	}
}

func BenchmarkFrame_CallAndResult(b *testing.B) {
	var out batch
	m := call(1, make([]byte, 200))
	b.ReportAllocs()
	for b.Loop() {
		out = batch{bytes: out.bytes[:0]}
		if out.add(m) != nil {
			b.Fatal("the message does not fit into a frame")
		}
		if _, err := decode(out.bytes[headBytes:]); err != nil {
			b.Fatal(err)
		}
	}
}
