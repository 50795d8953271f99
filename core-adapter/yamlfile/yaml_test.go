package yamlfile

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func written(all []Node) string {
	var parts []string
	for _, n := range all {
		value := [...]string{Null: "null", Scalar: "'" + n.Text + "'", List: "[%s]", Mapping: "{%s}", Invalid: "?"}[n.Kind]
		if n.Kind == List || n.Kind == Mapping {
			value = fmt.Sprintf(value, written(n.Entries))
		}
		parts = append(parts, strings.TrimPrefix(n.Key+"="+value, "="))
	}
	return strings.Join(parts, " ")
}

func TestValuesStayAsTheyWereWritten(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if got, mistakes := Parse([]byte(text)); mistakes != nil || written(got) != want {
			t.Errorf("%q gives %s, %v; want %s", text, written(got), mistakes, want)
		}
	}
	f("", "")
	f("a: {01000: 010, 0x1F: 1e3, no: .inf}", "a={01000='010' 0x1F='1e3' no='.inf'}")
	f("a: null\nb: ~\nc: 'null'\nd: []\ne: ''", "a=null b=null c='null' d=[] e=''")
	f("\ufeffa:\r\n- b: 1\r\n  c: 2\r\n- 3\r\nd: 4\r", "a=[{b='1' c='2'} '3'] d='4'")
	f("{\n\t\"a\": [\n\t\t1\n\t],\n\t\"b\": 2\n}\n", "a=['1'] b='2'")
	f("a: &x {b: [1]}\nc: *x\n? d\n: !!float 1", "a={b=['1']} c={b=['1']} d='1'")
	f("a: 1 # Gr\ufffde\n", "a='1'")
	f("a:\n"+strings.Repeat("- b: 1\n", 3*depthMax), "a=["+strings.TrimSpace(strings.Repeat("{b='1'} ", 3*depthMax))+"]")
}

func TestMistakesAreNamedWithTheirLine(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, mistakes := Parse([]byte(text)); !strings.Contains(fmt.Sprint(mistakes), want) {
			t.Errorf("%q gives %v, want %q", text, mistakes, want)
		}
	}
	f("a: 1\nb:\n  # - 2\nc: 3", "{2 b has no value")
	f("a:\n  b:   # to be agreed\n", "{2 a.b has no value; write one")
	f("a: {b: , c: 1}", "a.b has no value")
	f("a: {b}", `"quotes"`)
	f("a: &x\nb: 1", "{1 a has no value")
	f("a: !!str\nb: 1", "{")
	f("a: #c00\n", `write "#c00"`)
	f("a:\n  - 1\n  -\n", "a (item 2) has no value")
	f("a: {7: 1, '7': 2}", "a.7 is already set in line 1")
	f("a: &x [*x]", "alias without an anchor")
	f("a: b\nsomeKey:1", "{2 ")
	f("a:\n  b: c\n  d:e\n", "{3 ")
	f("a:\n  b: c\n  d\n", "{3 ")
	f("a:\nb:\nc: !x 1", "{3 c has a tag")
}

func TestCheckTextFindsTheEndOfATextInAComment(t *testing.T) {
	for text, cut := range map[string]bool{"a: Bank #1": true, "a: Bank # 1": false, "a: 'Bank' #1": false, "a: Bank\n#1": false, "{a: Bank} #1": false} {
		if all, _ := Parse([]byte(text)); (all[0].CheckText() != nil) != cut {
			t.Errorf("%q: %v", text, all[0].CheckText())
		}
	}
}

func TestASmallFileCannotTakeMuchMemory(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, mistakes := Parse([]byte(text))
		runtime.ReadMemStats(&after)
		if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 100 || !strings.Contains(fmt.Sprint(mistakes), want) {
			t.Errorf("%.40q takes %d MiB and gives %.300v, want %q", text, used, fmt.Sprint(mistakes), want)
		}
	}
	fill := func(piece string) string { return strings.Repeat(piece, 64000/len(piece)) }
	for _, piece := range []string{"[", "{", "{a: ", "[{a: ", "[\n", "- ", "? ", "- a: ", "&a [", "!!seq [", "-\na:\n"} {
		f("a:\n"+fill(piece), "more than 8 levels")
	}
	f("a: "+strings.Repeat("[", 32000)+strings.Repeat("]", 32000), "more than 8 levels")
	stairs := ""
	for i := range 300 {
		stairs += strings.Repeat(" ", i) + "a:\n"
	}
	f(stairs, "more than 8 levels")
	f("a: "+fill("! "), "more than 8192")
	f(fill("a:\n"), "more than 8192")
	f(strings.Repeat("k", 40000)+": ["+strings.Repeat("1,", 4000)+"]", "a key has more than")
	flow, block, chain := "k0: &k0 [a, a]\n", "k0: &k0\n  a: a\n", "k0: &k0 [a]\n"
	for i := 1; i < 50; i++ {
		flow += fmt.Sprintf("k%d: &k%[1]d [%s]\n", i, strings.Repeat(fmt.Sprintf("*k%d, ", i-1), 20))
		block += fmt.Sprintf("k%d: &k%[1]d\n%s", i, strings.Repeat(fmt.Sprintf("  - *k%d\n", i-1), 20))
		chain += fmt.Sprintf("k%d: &k%[1]d [*k%d]\n", i, i-1)
	}
	for _, text := range []string{flow, block, chain, "a: &a " + strings.Repeat("x", 40000) + "\nb: [*a, *a]"} {
		f(text, "has aliases that repeat more than")
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("a: [b, &c {d: e}, *c] #1\n? f\n: >\n g\nh:\n- !!str 1\n---\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		all, mistakes := Parse(text)
		for _, n := range all {
			if n.Kind == Invalid && mistakes == nil {
				t.Errorf("%q is invalid without a mistake", n.Key)
			}
		}
	})
}
