// Package external has scripts that load a running bank with other projects' load generators: Locust, JMeter, wrk, wrk2,
// vegeta and k6. Tests make sure that the scripts still fit the bank. docs/load-testing.md says how to use Locust and JMeter;
// bench/README.md has the other tools, and which delays each of them does not show.
//
//	locust.sh + locustfile.py           debits and whole payments, from the folder that netbank-lab drive writes
//	jmeter.sh + payments.jmx            the same
//	demo.sh ── reads ──> a demo's data directory, or the folder that netbank-lab drive writes for any bank
//	   ├── targets.sh, payments.sh      creates and debits, each with a key of its own
//	   ├── wrk.sh + wrk.lua             closed loop, customer port (wrk2: by intended start)
//	   ├── vegeta-{page,status,create,debit}.sh
//	   ├── k6.sh + k6-{page,flow,debit}.js + k6-bank.js
//	   ├── own.sh                       this project's own generator on the same pages
//	   └── stall.sh, stall-table.sh     the same bank frozen for a second under each of them
//
// Publish figures only from runs under netbank-lab drive. Otherwise no audit follows, so a bank that pays twice would look fast.
package external
