package journal

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// emptyCommands returns a command with an empty body for each case of Command.body.
func emptyCommands() map[protoreflect.FieldDescriptor]*Command {
	all := make(map[protoreflect.FieldDescriptor]*Command)
	cases := new(Command).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range cases.Len() {
		c := new(Command)
		c.ProtoReflect().Mutable(cases.Get(i))
		all[cases.Get(i)] = c
	}
	return all
}

func TestCommandTable_HasARowForEveryProtobufCase(t *testing.T) {
	for field, c := range emptyCommands() {
		if rowOf(c) == nil {
			t.Errorf("%s has no row: add one to commandTable in commands.go", field.Message().Name())
		}
	}
}

// A row that claims too early a version would let a new leader stop every coordinator that is not upgraded yet.
func TestCommandTable_OnlyReleasedCommandsClaimAReleasedVersion(t *testing.T) {
	for field, c := range emptyCommands() {
		if rowOf(c) == nil {
			continue // the test above reports it
		}
		lowest, highest := uint32(VersionCores), uint32(VersionNewest)
		switch n := field.Number(); {
		case n <= 34, 40 <= n && n <= 43, 50 <= n && n <= 54, n == 60, n == 70:
			lowest, highest = Version, Version
		case n == 80:
			lowest, highest = VersionRestored, VersionRestored
		case n == 81:
			lowest, highest = VersionBlock, VersionBlock
		case n == 82:
			lowest, highest = VersionReseal, VersionReseal
		}
		if since := KindSince(c); since < lowest || since > highest {
			t.Errorf("%s is known since version %d, want %d to %d", field.Message().Name(), since, lowest, highest)
		}
	}
}
