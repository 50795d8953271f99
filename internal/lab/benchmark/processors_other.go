//go:build !linux

package benchmark

import "errors"

func keepProcessor() (int, error) { return 0, errors.New("that needs Linux") }
