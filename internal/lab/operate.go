package lab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Netbank returns the path of the program netbank, which is next to this one.
func Netbank() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("lab: %w", err)
	}
	program := filepath.Join(filepath.Dir(self), "netbank")
	if _, err := os.Stat(program); err != nil {
		return "", fmt.Errorf("lab: the program %s is missing; build it with `make build`: %w", program, rootCause(err))
	}
	return program, nil
}

// Operate runs a command of netbank against the URL of an operator port, as an operator would, and returns its output.
func Operate(ctx context.Context, operator, tokenFile string, words ...string) (string, error) {
	return OperateWith(ctx, []string{"NETBANK_OPERATOR=" + operator, "NETBANK_OPERATOR_TOKEN_FILE=" + tokenFile}, words...)
}

// OperateWith does the same with the environment variables that say how to reach the bank.
func OperateWith(ctx context.Context, env []string, words ...string) (string, error) {
	program, err := Netbank()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, program, words...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("netbank %s: %w: %s", strings.Join(words, " "), err, bytes.TrimSpace(out))
	}
	return string(out), err
}
