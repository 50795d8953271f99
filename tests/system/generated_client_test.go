//go:build system && codegen

package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"netbank/docs/reference"
)

// generatorCommands returns the commands with which a guide generates a client.
func generatorCommands(t *testing.T, guide string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + guide)
	must(t, err)
	block := regexp.MustCompile("```sh\n(mvn [^`]+)```").FindSubmatch(text)
	if block == nil {
		t.Fatalf("%s has no commands that generate a client", guide)
	}
	return string(block[1])
}

func TestAGeneratedClientMakesEveryCallAtTheSandbox(t *testing.T) {
	tool(t, "mvn")
	commands := generatorCommands(t, "partner-guide.md")
	if generatorCommands(t, "partner-guide.zh-CN.md") != commands {
		t.Error("the two guides have different commands")
	}
	run := func(dir, name string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		return string(out)
	}
	root := filepath.Join(t.TempDir(), "netbank")
	client := filepath.Join(root, "../netbank-client")
	must(t, os.CopyFS(filepath.Join(root, "docs/reference"), os.DirFS("../../docs/reference")))
	run(root, "sh", "-ec", commands)
	must(t, os.CopyFS(filepath.Join(client, "shop"), os.DirFS("testdata/generated-client")))
	run(client, "go", "build", "-o", root, "./shop")

	r := newDemo(t, 10, "API reference, sandbox", "--sandbox")
	r.Receiver.Close()
	out := run(r.Dev.DataDir, filepath.Join(root, "shop"))
	for _, operation := range regexp.MustCompile(`operationId: (\w+)`).FindAllStringSubmatch(reference.PartnerAPI, -1) {
		if !strings.Contains(out, operation[1]+": ok\n") {
			t.Errorf("the client has not tried %s:\n%s", operation[1], out)
		}
	}
}
