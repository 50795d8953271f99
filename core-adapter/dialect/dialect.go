package dialect

import (
	"embed"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"

	"netbank/core-adapter/iso8583"
)

// DefaultName is the preset of docs/core-wire.md.
const DefaultName = "netbank"

// FileBytesMax is the size of a dialect file.
const FileBytesMax = 64 << 10

// Operation is a kind of request to the core.
type Operation uint8

// The operations.
const (
	Debit Operation = iota
	Inquiry
	Reversal
	Balance
	SignOn
	Echo
	operations
)

// String returns the operation's key in a dialect file.
func (o Operation) String() string {
	return [operations]string{"debit", "inquiry", "reversal", "balance", "sign-on", "echo"}[o]
}

// Dialect is the description of one core's wire. It is immutable.
type Dialect struct {
	name     string
	root     *node // its settings, with those of its preset
	checksum uint32
	builtin  bool // the default preset, unchanged
	framing  framing
	layout   *layout
	charset  charset
	messages [operations]*message // nil: the core has no such operation
	byAnswer map[iso8583.MTI]*message
	requests coreRequests
	balance  balanceField

	refunds        [operations]*message // take the place of the debit, its inquiry and its reversal; see refund.go
	noRefunds      error                // why there are none
	refundChecksum uint32
}

// Name returns the name of the preset or file.
func (d *Dialect) Name() string { return d.name }

// Checksum is the same for files that have the same settings, apart from those of refunds.
func (d *Dialect) Checksum() uint32 { return d.checksum }

// Has reports whether netbank sends such requests. With recovery by reversal it sends no inquiries.
func (d *Dialect) Has(o Operation) bool { return d.messages[o] != nil }

// WithoutPaymentID returns which of the sections "debit" and, if refunds are sent, "refund" have no field with {payment_id}.
func (d *Dialect) WithoutPaymentID(refunds bool) (sections []string) {
	if !d.messages[Debit].sources().has(sourcePaymentID) {
		sections = append(sections, Debit.String())
	}
	if refund := d.refunds[Debit]; refunds && refund != nil && !refund.sources().has(sourcePaymentID) {
		sections = append(sections, refundKey)
	}
	return sections
}

//go:embed presets/*.yaml
var presets embed.FS

// Presets returns the names of the dialects that come with netbank.
func Presets() (names []string) {
	files, _ := presets.ReadDir("presets")
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.Name(), ".yaml"))
	}
	return names
}

// PresetText returns a preset's file.
func PresetText(name string) ([]byte, bool) {
	text, err := presets.ReadFile("presets/" + name + ".yaml")
	return text, err == nil
}

var builtin = sync.OnceValue(func() *Dialect {
	text, _ := PresetText(DefaultName)
	d, err := Parse(DefaultName, text)
	if err != nil {
		panic(err) // the preset is part of the program, and tested
	}
	d.builtin = true
	return d
})

// Default returns the dialect of docs/core-wire.md.
func Default() *Dialect { return builtin() }

// Load returns the preset of this name, or else the dialect in this file. The empty name is the default.
func Load(name string) (*Dialect, error) {
	if name == "" || name == DefaultName {
		return Default(), nil
	}
	if text, ok := PresetText(name); ok {
		return Parse(name, text)
	}
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%.200q is neither a file nor a preset; the presets are %s", name, strings.Join(Presets(), ", "))
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, FileBytesMax+1))
	if err != nil {
		return nil, err
	}
	return Parse(name, text)
}

// Parse reads a dialect file. name is for errors, which are of type *Error.
func Parse(name string, text []byte) (*Dialect, error) {
	if len(text) > FileBytesMax {
		return nil, &Error{name, 1, fmt.Sprintf("the file has more than %d bytes; check that it is the dialect file", FileBytesMax)}
	}
	file, err := parseDocument(name, text)
	if err != nil {
		return nil, err
	}
	base, err := baseOf(file)
	if err != nil {
		return nil, err
	}
	return compileMerged(name, base, file)
}

// Add returns the dialect with further settings, which must replace none of its own.
func (d *Dialect) Add(text []byte) (*Dialect, error) {
	file, err := parseDocument(d.name, text)
	if err != nil {
		return nil, err
	}
	if n := replaced(d.root, file); n != nil {
		return nil, n.errorf("this is in use")
	}
	return compileMerged(d.name, d.root, file)
}

// replaced returns a setting of base that over would replace, or nil.
func replaced(base, over *node) *node {
	if over.kind != mapping && base.kind != null {
		return base
	}
	for _, o := range over.entries {
		if n := replaced(base.get(o.key), o); n != nil {
			return n
		}
	}
	return nil
}

func compileMerged(name string, base, file *node) (*Dialect, error) {
	root := merge(base, file)
	d, err := compile(root)
	if err != nil {
		return nil, blame(err, base, file)
	}
	// A file that says nothing of refunds stays valid, even if those of its preset do not go with it.
	if d.noRefunds = d.compileRefunds(root); d.noRefunds != nil && file.get(refundKey).kind != null {
		return nil, d.noRefunds
	}
	d.name, d.checksum = name, checksum(root, settings[1:]...) // what it extends is in the other settings by now
	d.root = root
	d.refundChecksum = checksum(root, refundKey)
	return d, nil
}

func checksum(root *node, keys ...string) uint32 {
	sum := crc32.NewIEEE()
	for _, key := range keys {
		root.get(key).dump(sum)
	}
	return sum.Sum32()
}

// presetFile stands before the name of a preset in errors.
const presetFile = "the preset "

// baseOf returns the settings of the preset that a file extends.
func baseOf(file *node) (*node, error) {
	var r reader
	name := DefaultName
	if n := file.get("extends"); n.kind != null {
		name = r.oneOf(n, append(Presets(), "none")...)
	}
	if r.err != nil || name == "none" {
		return new(node), r.err
	}
	text, _ := PresetText(name)
	preset, err := parseDocument(presetFile+name, text)
	if err != nil {
		return nil, err
	}
	base, err := baseOf(preset)
	return merge(base, preset), err
}

// blameTriesMax bounds the search for the line that has caused an error.
const blameTriesMax = 256

// blame moves an error that shows in a line of the preset to the line of the file without which it does not occur.
func blame(err error, base, file *node) error {
	var bad *Error
	if !errors.As(err, &bad) || bad.File == file.file {
		return err
	}
	leaves := file.leaves(nil)
	for _, leaf := range leaves[:min(len(leaves), blameTriesMax)] {
		if _, other := compile(merge(base, file.without(leaf))); other == nil || other.Error() != err.Error() {
			return leaf.errorf("this does not go with what %s says under %s", bad.File, bad.Problem)
		}
	}
	return file.errorf("the file does not go with what %s says under %s", bad.File, bad.Problem)
}

func compile(root *node) (*Dialect, error) {
	var r reader
	d := r.dialect(root)
	return d, r.err
}

// settings are the keys at the top of a file, beside refundKey.
var settings = []string{
	"extends", "version", "framing", "encoding", "fields", "match", "check", "recovery",
	"debit", "inquiry", "reversal", "balance", "sign-on", "echo", "core-requests",
}

func (r *reader) dialect(root *node) *Dialect {
	r.keys(root, slices.Concat(settings, []string{refundKey})...)
	d := &Dialect{framing: r.framing(root.get("framing")), byAnswer: make(map[iso8583.MTI]*message)}
	d.layout, d.charset = r.layout(root)
	inquires := r.oneOf(root.get("recovery"), "inquire", "reverse") == "inquire"
	for op := range operations {
		n := root.get(op.String())
		if n.kind == null && (op == Debit || op == Reversal || op == Inquiry && inquires) {
			r.fail(n, `the section is missing; every core needs a debit and a reversal, and an inquiry unless you write "recovery: reverse"`)
		}
		if r.err != nil {
			return nil
		}
		if n.kind != null && (op != Inquiry || inquires) {
			d.messages[op] = r.message(d, op, root)
		}
	}
	if d.Has(Balance) {
		d.balance = r.balanceField(root.get("balance"))
	}
	d.requests = r.coreRequests(d, root.get("core-requests"))
	return d
}
