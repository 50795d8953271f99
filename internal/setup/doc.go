// Package setup writes the folder of `netbank init`: all that a new bank needs, for the hosts given.
//
//	Options ──> plan (addresses, names) ──> files ──> the next steps, as commands
//
// The units and the configurations of HAProxy and Prometheus are made from the files in deploy/, so that there is one
// source for each. The package starts nothing and opens no connection. When it adds or replaces a host, it keeps the
// files that it rewrites; otherwise it overwrites nothing. `netbank-lab up` and
// `netbank-lab pay` read the folder through Load.
package setup
