package configfile

import "fmt"

// RemovedKeys returns the switches of earlier releases whose behaviour is now the only one.
func RemovedKeys() []string {
	return []string{"hold-payments", "confirm-freeze", "prefix-cookies", "fair-line", "core-seats-auto"}
}

// RemovedError is the error for one of RemovedKeys, as a key or as a flag.
func RemovedError(name string) error {
	return fmt.Errorf("%s is not a setting any more, because netbank always behaves as if it were on; "+
		"remove it as docs/upgrade.md says, in a bank's folder with `netbank init --upgrade`", name)
}
