// Package config has the settings of a node: its flags, their checks, and the reading of the files that they name. It knows no
// running node, so commands and the lab can use it alone. Config.Lab has the options that only the lab may use.
package config
