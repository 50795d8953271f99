package commands

import (
	"go/ast"
	"go/parser"
	"go/token"
	"html"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"netbank/cluster/phrase"
	"netbank/frontend/ops"
)

// advised is a command that somebody is told to run, and where.
type advised struct{ at, command string }

// How commands stand in texts. Between other quotes, or in none, a command is only called by its name.
var (
	inBackticks = regexp.MustCompile("`(netbank [^`]+)`")
	inCode      = regexp.MustCompile(`<code>(netbank [^<]+)</code>`)
	onItsOwn    = regexp.MustCompile(`(?m)^ *(netbank [a-z].*)$`)
	inBin       = regexp.MustCompile(`(?m)^ *bin/(netbank [a-z].*)$`)
	lineGoesOn  = regexp.MustCompile(`\\\n *`)
	argument    = regexp.MustCompile(`\{\w+\}`)
	substituted = regexp.MustCompile(`\$\([^)]*\)`)
)

// advice collects the commands that the product's texts and pages, and the examples of its documents, tell people to
// run.
func advice(t *testing.T) (all []advised) {
	t.Helper()
	const root = "../.."
	collect := func(at, text string, forms ...*regexp.Regexp) {
		text = substituted.ReplaceAllString(lineGoesOn.ReplaceAllString(text, ""), "now")
		for _, form := range forms {
			for _, found := range form.FindAllStringSubmatch(text, -1) {
				all = append(all, advised{at, found[1]})
			}
		}
	}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		name := filepath.ToSlash(strings.TrimPrefix(path, root+string(filepath.Separator)))
		switch {
		case err != nil:
			return err
		// What bench and the lab print of netbank is what they have run.
		case d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != root || slices.Contains([]string{"bin", "data", "results", "bench"}, name)):
			return filepath.SkipDir
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go"):
			set := token.NewFileSet()
			file, err := parser.ParseFile(set, path, nil, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
					text, _ := strconv.Unquote(literal.Value)
					forms := []*regexp.Regexp{inBackticks, inBin}
					// Elsewhere a text that begins so is what a key is derived for, or the like.
					if strings.HasPrefix(name, "internal/commands/") || strings.HasPrefix(name, "frontend/ops/") {
						forms = append(forms, onItsOwn)
					}
					collect(name+":"+strconv.Itoa(set.Position(n.Pos()).Line), text, forms...)
				}
				return true
			})
		case strings.HasSuffix(name, ".html"):
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			collect(name, html.UnescapeString(string(text)), inCode)
		case strings.HasSuffix(name, ".md"):
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			for i, block := range strings.Split(string(text), "```") {
				if i%2 == 1 {
					collect(name, block, onItsOwn, inBin)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	asVerbs := strings.NewReplacer("{n}", "%d", "{now}", "%d", "{max}", "%d", "{number}", "%d")
	for key, entry := range phrase.Catalog() {
		collect("the phrase "+key, argument.ReplaceAllString(asVerbs.Replace(entry.English+"\n"+entry.Chinese), "%s"), inBackticks)
	}
	return all
}

// words splits a command as a shell does, up to where another command or a remark begins.
func words(command string) (all []string) {
	word, quote, begun := "", rune(0), false
	for i, r := range command {
		rest := command[i:]
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote, begun = r, true
		case quote == 0 && (r == '|' || r == '>' && !begun || r == ';' || r == '#' || strings.HasPrefix(rest, "&&") || strings.HasPrefix(rest, "   ")):
			if begun {
				all = append(all, word)
			}
			return all
		case quote == 0 && r == ' ':
			if begun {
				all = append(all, word)
			}
			word, begun = "", false
		default:
			word, begun = word+string(r), true
		}
	}
	if begun {
		all = append(all, word)
	}
	return all
}

// Whoever is told to run a command, perhaps because a node has just died, runs it as it is printed.
func TestEveryCommandThatIsAdvisedIsOne(t *testing.T) {
	// What a text leaves open is a number wherever it may be one.
	filled := strings.NewReplacer("%d", "3", "NODE", "3", " N ", " 3 ", "%s", "workers", "--config /etc/netbank/", "--config ")
	all := advice(t)
	t.Chdir(t.TempDir())
	for _, list := range []string{
		"partners.ndjson", "customers.ndjson", "customers.csv", "customers.xlsx", "agreements.csv", "agreements.xlsx",
		"pwned-passwords-sha1-ordered-by-hash.txt", "LIST", "FILE",
	} {
		if err := os.WriteFile(list, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile("netbank.yaml", []byte("kek-file: k\npartner-cert: c\npartner-key: k\npartner-ca: c\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for _, a := range all {
		if known[a.command] {
			continue
		}
		known[a.command] = true
		args := words(filled.Replace(a.command + " "))[1:]
		if args[0] == "help" || strings.Contains(a.command, " --help") || slices.Contains(args, "…") {
			continue
		}
		if _, err := parserFor(&terminal{out: io.Discard, err: io.Discard}, onlyCommand(args[0])).Parse(args); err != nil {
			t.Errorf("%s says %s: %v", a.at, a.command, err)
		}
	}
	if len(all) < 50 {
		t.Errorf("only %d commands were found", len(all))
	}
}

// It reaches the same node by the same way, also where no environment says how.
func TestAdviceGoesToWhoGaveIt(t *testing.T) {
	n := newNode(t, 200, ops.Members{Well: true, Advice: []ops.Advice{{Text: "Node 4 is down", Command: `netbank cluster remove 4 --reason "it does not come back"`}}})
	_, out, _ := n.try(t, "", false, "cluster", "status")
	found := onItsOwn.FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("no command is advised:\n%s", out)
	}
	if code, out, said := try("", false, append(words(found[1])[1:], "--dry-run")...); code != 0 {
		t.Errorf("%s ends with %d\n%s%s", found[1], code, out, said)
	}
	// What the environment says need not be said again.
	t.Setenv("NETBANK_OPERATOR", n.URL)
	if _, out, _ = n.try(t, "", false, "cluster", "status"); strings.Contains(out, "--operator ") || !strings.Contains(out, "--operator-token-file ") {
		t.Errorf("advised is\n%s", out)
	}
}

// How the handbook quotes: words of programs and pages stand between double quotes, labels of pages in italics.
var (
	inQuotes    = regexp.MustCompile(`"([^"]+)"|\*([^*\n]+)\*`)
	inlineCode  = regexp.MustCompile("`[^`]*`")
	commentLine = regexp.MustCompile(`(?m)^\s*//.*$`)
)

// Operators search the handbook for the message on their screen.
func TestHandbookQuotesWhatProgramsAndPagesSay(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var said strings.Builder
	for _, pattern := range []string{
		"*.go", "../../internal/agent/*.go", "../../internal/agent/*/*.go", "../../frontend/ops/*.go", "../../frontend/ops/internal/*/*.go",
		"../../frontend/ops/internal/console/messages/*.json", "../../cluster/phrase/catalog/*.json",
		"../../cluster/verdict/*.go", "../../frontend/web/locales/en.json", "../../cluster/scaling/expansion/*.go", "../../frontend/report/messages.json",
	} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d files, %v", pattern, len(files), err)
		}
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") {
				said.WriteString(commentLine.ReplaceAllString(read(file), ""))
			}
		}
	}
	found := 0
	for _, page := range []string{
		"runbook", "scaling", "upgrade", "backup", "customers", "certificates", "manual-setup", "imports", "monitoring", "console", "reconciliation",
	} {
		var prose strings.Builder
		for i, block := range strings.Split(read("../../docs/"+page+".md"), "```") {
			if i%2 == 0 {
				prose.WriteString(block)
			}
		}
		for _, quote := range inQuotes.FindAllStringSubmatch(strings.ReplaceAll(inlineCode.ReplaceAllString(prose.String(), "…"), "**", ""), -1) {
			found++
			for part := range strings.SplitSeq(quote[1]+quote[2], "…") { // … stands for what differs
				if part = strings.Join(strings.Fields(part), " "); !strings.Contains(said.String(), part) {
					t.Errorf("docs/%s.md quotes %q, but no program or page says %q", page, quote[0], part)
				}
			}
		}
	}
	if found < 10 {
		t.Errorf("only %d quotes were found", found)
	}
}
