// Package derive computes password hashes in a separate process, which the operating system runs only when nothing else
// needs the processor. A Pair adds a second one for the times when other programs take all processors.
//
//	bank: Process.Key ── request, numbered ──> stdin  │ hashing process: one goroutine for each request
//	             ^                                    │ the key, at the lowest priority
//	             └────── answer, numbered ─── stdout  │
//
// Within one Go process this is not possible. Goroutines have no priority, and a hash's 19 MiB make the garbage
// collector run, which slows confirmations down. Between processes, the kernel takes care of both
// (docs/internals/decisions.md#0009-a-separate-process-hashes-passwords-at-the-lowest-priority).
//
// On linux/amd64 with AVX2, the package computes argon2id of one lane itself, unless Settings or the build tag purego
// turn that off. The same decision says why, and what guards it.
//
// The hashing process holds a password only while it hashes it. It knows no customers and no stored hashes: it returns
// the derived key, and the bank compares. It opens no file and no socket. It ends when its standard input does, and so
// with the bank, however that ends.
package derive
