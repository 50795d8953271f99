//go:build !amd64 || !linux || purego

package derive

const hasAssembly = false

func beginBlock(_, _, _, _ *block) { panic("derive: built without assembly") }

func endBlock(_, _, _ *block) { panic("derive: built without assembly") }
