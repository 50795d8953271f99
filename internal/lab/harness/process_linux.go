package harness

import "syscall"

// ChildAttributes makes sure that only this process stops its children, and that none outlives it.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
