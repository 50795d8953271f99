package setup

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"netbank/core-adapter/yamlfile"
	"netbank/frontend/record"
)

// textBytesMax is the greatest size of a file that init edits.
const textBytesMax = 1 << 20

// readText reads a file that may have been saved by any editor.
func readText(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := record.Text(file, textBytesMax)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return strings.TrimRight(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n") + "\n", nil
}

// Settings returns the keys of the node's netbank.yaml in the bank's folder dir, with their values. That of a list is empty.
func (n Node) Settings(dir string) (map[string]string, error) {
	path := filepath.Join(dir, n.Folder, NodeFile)
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	return parseSettings(path, text)
}

func parseSettings(path, text string) (map[string]string, error) {
	entries, mistakes := yamlfile.Parse([]byte(text))
	if len(mistakes) > 0 {
		return nil, fmt.Errorf("%s, line %d: %s", path, mistakes[0].Line, mistakes[0].Problem)
	}
	all := map[string]string{}
	for _, e := range entries {
		all[e.Key] = e.Text
	}
	return all, nil
}

// without removes the keys that match a pattern from the text of a netbank.yaml, each with the comment above it and the
// further lines of its value.
func without(config, keys string) string {
	config = regexp.MustCompile(`(?m)^(#.*\n)*["']?(`+keys+`)["']? *:.*\n((#.*\n|\n)*[ \t\]-].*\n)*`).ReplaceAllString(config, "")
	return blankLines.ReplaceAllString(config, "\n\n")
}

var (
	blankLines = regexp.MustCompile(`\n{3,}`)
	ownAddress = regexp.MustCompile(`(?m)^((?:customer|partner|operator|peer|metrics)-(?:addr|advertise)):\s*["']?([^"'\s]+)["']?`)
	heading    = regexp.MustCompile(`# A coordinator on \S+\.`)
)

// readdress gives the text of another node's netbank.yaml the addresses of n.
func (n *node) readdress(config, role string) string {
	config = ownAddress.ReplaceAllStringFunc(config, func(line string) string {
		found := ownAddress.FindStringSubmatch(line)
		key, was := found[1], addressOf(found[2])
		at := address{n.Host, was.Port}
		switch key {
		case "customer-addr":
			at = n.Customer
		case "partner-addr":
			at = n.Partner
		case "operator-addr":
			at = n.Operator
		case "peer-advertise", "operator-advertise":
			return fmt.Sprintf("%s: %q", key, at)
		case "metrics-addr":
			if !net.ParseIP(was.Host).IsGlobalUnicast() { // it fits every machine
				return line
			}
		}
		return fmt.Sprintf("%s: %q", key, at.Listen())
	})
	return heading.ReplaceAllLiteralString(config, "# A "+role+" on "+n.Host+".")
}
