// Package yamlfile is the one reader of the YAML that operators write: configuration, plans and dialects. It lies here because
// core-adapter imports no other folder, and it imports nothing of netbank.
//
// It never guesses. Scalars stay text as written, because their type is that of the setting: to YAML, 010 is eight. A key
// without a value, a repeated key and a second document are mistakes. Depth, size and aliases are bounded.
package yamlfile
