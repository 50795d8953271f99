// Package phrase has what netbank tells operators as a key with arguments, beside the English text. Programs branch on
// the key, and the console translates from it. Neither ever parses a sentence.
//
// The texts are in catalog/*.json, in both languages:
//
//	"drain.nothing": {"en": "Nothing changes: node {n} is not drained.", "zh": "没有变化：节点 {n} 未摘流。"}
//
// {name} stands for an argument, and {Name} for the same with a capital letter. Backticks enclose commands. If the
// argument n is 1 and there is an entry KEY.one, that is taken. It is needed only if more changes than a common noun
// directly after the argument: "{n} seats" becomes "1 seat" by itself.
//
// Keys travel between nodes of different versions, so a released key keeps its meaning and its arguments.
package phrase
