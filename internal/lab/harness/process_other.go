//go:build !linux

package harness

import "syscall"

// ChildAttributes makes sure that only this process stops its children. They outlive it if it is killed.
func ChildAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
