// Package session knows who is signed in. It seals and opens session cookies, checks passwords and second factors, and
// keeps attackers from locking customers out.
//
// A session is a sealed cookie. Any node can open it without fetching anything, so a node that has just started is as
// good as one that has been up all day. Only what changes the meaning of a cookie has to be shared: which session of a
// customer is in force, the attempts, and the one-time codes already used. The journal holds that, and Store.Open
// checks it on every request.
//
//	cookie ──> KeyRing: open ──> absolute limit ──> journal: in force? ──> idle limit ──> profile ──> Session
//	             root key by id                      (on every request)                  cache, or directory
//	             HKDF: a key per purpose
//
// Store is the only entry point. It keeps a cache of customers' profiles (name, accounts, tier, reserved message) and
// factors. An entry is used only while the directory gives the revisions with which it was loaded (Revised). So the
// package behaves the same if the cache forgets everything or returns an old entry.
//
// # Signing in
//
//	SignIn: reserve a place ── look up ── wait for a turn ── commit Attempt ── argon2id ── commit SignIn ── seal
//	           │ too late: ErrBusy            │ ErrBusy
//
// The attempt is committed before the password is checked (rule 9), so guesses at several nodes at once are counted
// together. The place and the turn come before the attempt, so an overload refuses customers with ErrBusy but never
// uses up their attempts.
//
// The queue is bounded by time: a customer who would be answered too late for SignInObjective, judging by measured
// times, is refused at once. Unknown devices are refused a little earlier than customers on their own devices, so that a flood
// of guesses keeps none of those out. Each customer has this advantage with one sign-in at a time, so that none of them
// keeps the others out. Config.Deriver computes the hashes. Package derive has one that does not hold up anything else in
// this process.
//
// The two halves of a double click are one sign-in (Client.Form). If an equal attempt reaches a node while the first
// one is under way, it gets the first one's answer and cookie, and is not counted again. If a balancer sends the halves
// to two nodes, there are two sign-ins, and the newer one counts. A browser that has kept the older cookie is asked to
// sign in once more. To make that rare, the pages' script does not send a second half.
//
// A customer of the bank's identity provider has no password here. The pages check the provider's answer. This package seals the
// Trip, and commits SignInByProvider. A password given under such a name is wrong, at the same cost as any other.
//
// # Locks, and the guard against locking others out
//
// Five attempts in a row without a success lock a lane for 15 minutes. Passwords from known devices and from unknown
// ones have separate lanes. A browser becomes known when its customer has confirmed a payment with a second factor on
// it (RememberDevice). From then on it carries a device cookie that names this one customer. So an attacker who knows a
// user name can lock out unknown devices, but never the customer's usual browser. And a thief who has only the password
// cannot get into the lane of the known devices. When the customer changes the password, only the browser on which this
// was confirmed stays known. When the bank resets it, none does. One-time codes have a third lane, which can be tried only
// in a session in force.
//
// # Forgotten passwords, and freezing
//
// A reset code (KeyRing.NewResetCode) or a passkey earns a sealed Reset, with which ResetPassword sets a password. The journal
// checks either one at both steps, and uses it up at the second. Freeze and its variants block the customer's online access,
// with a session or any one factor. Whoever gives a user name there is limited, and learns as little, as in signing in.
//
// # What an attacker can learn
//
// An attacker cannot learn who is a customer. A user name that nobody has is treated like any other: it takes a place in
// the pool, an Attempt goes through the journal (for a customer that does not exist), and an argon2id hash is computed
// with Config.Params. The same goes for a locked name. What an unknown device is told depends only on what unknown
// devices have tried under that name at this node (type guesses): five times "wrong", then "locked until", for real and
// made-up names alike. Only a known device is told what the journal says. If too many wrong attempts have come from an
// address, unknown devices there are refused before the name is looked up.
//
// Three differences remain. Looking up and unsealing a real record takes some microseconds more, against milliseconds
// of noise in the hash and the commit. Records that were hashed with parameters other than Config.Params take a
// different time. And an attacker who guesses while the customer signs in from an unknown device sees the count start
// again.
//
// # Keys
//
// Root keys come from the journal, sealed under the key-encryption key. Each token names its key. The newest key begins
// to seal when it is SealDelay old, so that no node meets a token before its key. The one before then opens only for as
// long as what it has sealed is valid. A leader commits a new key when RotationDue, and when the key-encryption key is
// replaced. A device cookie opens for DeviceLifetime, or until its root key leaves the journal, if that is sooner. It is
// renewed with a second factor once it is 30 days old. One root key never leaves: it encrypts the user handles of passkeys.
//
// # What the package never does
//
// It never reads a request, sets a cookie or writes a log. It never puts a password, code, key or account number into
// an error or a metric. It never changes what the cache holds. It never checks a factor without a committed attempt.
package session
