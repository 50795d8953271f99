//go:build system

package system

import (
	"os"
	"testing"

	"netbank/tests/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Test(m)) }
