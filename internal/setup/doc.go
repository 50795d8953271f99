// Package setup writes the folder of `netbank init`: all that a new bank needs, for the hosts given.
//
//	Options ──> plan (addresses, names) ──> files ──> the next steps, as commands
//
// The units and the configurations of HAProxy and Prometheus are made from the files in deploy/, so that there is one
// source for each. The package starts nothing and opens no connection. A standby worker, like a
// coordinator that is added later, is a copy of a coordinator's folder, so that it has the operators' own settings. When the
// package changes a bank, it keeps the files that it rewrites; otherwise it overwrites nothing. netbank-lab reads the
// folder through Load.
package setup
