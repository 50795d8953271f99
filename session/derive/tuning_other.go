//go:build !linux

package derive

import "io"

func polled(in io.Reader) io.Reader { return in }

func useHugePages() {}

func adviseHugePages([]byte) {}
