// Package dialect describes how one core speaks ISO 8583: its bytes, and what they mean. docs/core-wire.md is the manual.
//
//	YAML file ──> merged with the preset that it extends ──> Dialect ──> Bind (acquirer, terminal) ──> Codec
//
//	Request ──> Codec.Encode ──> frame, Key          frame ──> Codec.Parse ──> Codec.KeyOf ──> Codec.Interpret ──> Answer
//
// Everything that can be wrong with a file is found when it is loaded or bound, not when a customer pays. The default
// dialect is a preset like the others, but its bytes are written and read by package iso8583, which is faster; all others
// use the encodings of moov-io/iso8583.
//
// The package opens no socket and reads no clock. Its errors contain no account number, name or amount.
package dialect
