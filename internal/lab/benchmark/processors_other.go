//go:build !linux

package benchmark

import "errors"

func allowedProcessors() []int { return nil }

func pin(int, ...int) error { return errors.ErrUnsupported }
