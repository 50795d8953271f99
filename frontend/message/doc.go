// Package message sends short messages to customers through the bank's message gateway, an HTTP service that takes a
// text and a telephone number and delivers the message. docs/messages.md says what a gateway has to do.
//
//	Send ──> queue ──> POST {id, to, text, …} ──> 2xx, 409: accepted
//	  │ ErrFull         │ 3xx, 401, 403, 404, 405, 408, 429, 5xx, no answer: try again with the same id, for TryFor
//	  │ ErrDown         │ other 4xx: give up
//
// Send returns at once, so that customers never wait for the gateway. After FailuresMax failures in a row the gateway
// counts as down until DownFor has passed without another failure, or until it accepts a message. During that time
// Ready returns ErrDown, and the page offers the customer another factor. A message that was not accepted in time can be
// sent again (Again), for KeepFor.
//
// Failures for a few telephone numbers never keep a message from another.
//
// A 429 is no failure. For one number it delays only that message. For many it sets the pace of the queue, and Backlog
// tells the waiting room.
//
// Notify is for messages that nobody waits for. It goes past the queue, and gives way to it.
//
// Texts contain codes and names of payees, and telephone numbers identify people. Neither is ever logged, nor are the
// token and the gateway's answers.
package message
