package chaos

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// ownerOf returns which of some processes owns a TCP connection on loopback, by the inode that the kernel lists for it;
// 0: none.
func ownerOf(client, server net.Addr, pids []int) int {
	local, ok1 := client.(*net.TCPAddr)
	remote, ok2 := server.(*net.TCPAddr)
	if !ok1 || !ok2 {
		return 0
	}
	inode := fmt.Sprint(inodeOf(local, remote))
	if !hasSockDiag() {
		inode = listedInode(fmt.Sprintf(":%04X", local.Port), fmt.Sprintf(":%04X", remote.Port))
	}
	if inode == "" || inode == "0" {
		return 0
	}
	socket := "socket:[" + inode + "]"
	for _, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/fd/", pid)
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue // it has ended
		}
		for _, e := range entries {
			if at, err := os.Readlink(dir + e.Name()); err == nil && at == socket {
				return pid
			}
		}
	}
	return 0
}

// socketRequest is a netlink message with struct inet_diag_req_v2 (sock_diag(7)).
type socketRequest struct {
	unix.NlMsghdr
	Family, Protocol      byte
	_                     [2]byte
	States                uint32
	LocalPort, RemotePort [2]byte // big-endian
	Local, Remote         [16]byte
	_                     uint32
	Cookie                uint64
}

// inodeAt is the place of the inode in the answer: the last field of struct inet_diag_msg.
const inodeAt = unix.SizeofNlMsghdr + 68

// inodeOf asks the kernel for the one IPv4 socket with two addresses; 0: there is none. Reading /proc/net/tcp instead takes
// so long on a busy machine that nodes give their connections up, and open more.
func inodeOf(local, remote *net.TCPAddr) uint32 {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	q := socketRequest{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, States: math.MaxUint32, Cookie: math.MaxUint64}
	q.NlMsghdr = unix.NlMsghdr{Len: uint32(binary.Size(q)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	binary.BigEndian.PutUint16(q.LocalPort[:], uint16(local.Port))
	binary.BigEndian.PutUint16(q.RemotePort[:], uint16(remote.Port))
	copy(q.Local[:], local.IP.To4())
	copy(q.Remote[:], remote.IP.To4())
	request, _ := binary.Append(nil, binary.NativeEndian, q)
	if unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}) != nil {
		return 0
	}
	answer := make([]byte, 1024)
	n, _, err := unix.Recvfrom(fd, answer, unix.MSG_DONTWAIT) // the kernel has answered within Sendto
	if err != nil || n < inodeAt+4 || binary.NativeEndian.Uint16(answer[4:]) != unix.SOCK_DIAG_BY_FAMILY {
		return 0
	}
	return binary.NativeEndian.Uint32(answer[inodeAt:])
}

// hasSockDiag reports whether inodeOf finds a socket of this process.
var hasSockDiag = sync.OnceValue(func() bool {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return false
	}
	defer l.Close()
	return inodeOf(l.Addr().(*net.TCPAddr), new(net.TCPAddr)) != 0
})

// listedInode is inodeOf for a kernel without sock_diag. The columns of /proc/net/tcp (proc_pid_net(5)) are: sl, local,
// remote, st, queues, timer, retransmits, uid, time-out, inode.
func listedInode(local, remote string) string {
	text, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		return ""
	}
	for lines := bufio.NewScanner(bytes.NewReader(text)); lines.Scan(); {
		f := strings.Fields(lines.Text())
		if len(f) > 9 && strings.HasSuffix(f[1], local) && strings.HasSuffix(f[2], remote) {
			return f[9]
		}
	}
	return ""
}
