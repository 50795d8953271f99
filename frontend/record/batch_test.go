package record

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

type person struct {
	ID       uint64   `json:"id"`
	User     string   `json:"user"`
	Password string   `json:"password,omitempty"`
	Note     string   `json:"note,omitempty"`
	Active   *bool    `json:"active,omitempty"`
	Links    []string `json:"links,omitempty"`
	Accounts []struct {
		Number   string `json:"number"`
		Currency string `json:"currency,omitempty"`
	} `json:"accounts,omitempty"`
}

// batchOf returns the records of a file without their quotation marks, then its faults and its warnings; or its error.
func batchOf(r io.Reader, options Options) string {
	layout := LayoutOf[person](Rules{Required: []string{"id", "user"}, Secret: []string{"password"}, Names: map[string]Column{"accounts.number": {"account"}}})
	records, err := OpenRecords(r, layout, options)
	if err != nil {
		return err.Error()
	}
	defer records.Close()
	batch, err := ReadBatch(records, Comparison{Holder: "user", Unique: "user", Identify: func(text []byte, _ bool) (Identity, error) {
		var p person
		if _ = json.Unmarshal(text, &p); p.User == "" {
			return Identity{ID: p.ID}, nil
		}
		return Identity{ID: p.ID, Holder: p.User, Unique: []string{p.User}}, nil
	}}, 100)
	if err != nil {
		return err.Error()
	}
	defer batch.Close()
	var out []string
	err = batch.Each(func(at Place, text []byte) error {
		var p person
		if Read(text, &p) == nil {
			text, _ = json.Marshal(p)
		}
		out = append(out, fmt.Sprintf("%v %s", at, bytes.ReplaceAll(text, []byte(`"`), nil)))
		return nil
	})
	if err != nil || len(out) != batch.Count {
		panic(fmt.Sprint(len(out), " of ", batch.Count, " records: ", err))
	}
	return strings.Join(append(append(out, batch.Faults.Texts()...), batch.Warnings...), "\n")
}

// expectLines checks how each line of the result begins.
func expectLines(t *testing.T, text string, options Options, want ...string) {
	t.Helper()
	got := strings.Split(batchOf(strings.NewReader(text), options), "\n")
	same := len(got) == len(want)
	for i := 0; same && i < len(got); i++ {
		same = strings.HasPrefix(got[i], want[i])
	}
	if !same {
		t.Errorf("%.200q gives\n%s\nwant\n%s", text, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestJSONIsReadInEveryArrangement(t *testing.T) {
	f := func(text string, want ...string) { t.Helper(); expectLines(t, text, Options{}, want...) }
	const a, b = `{"id":1,"user":"a"}`, `{"id":2,"user":"b"}`
	f(a+"\r\n\r\n"+b+",\r\n", "line 1 {id:1,user:a}", "line 3 {id:2,user:b}")
	f("broken\n{\"id\":\n"+b, "line 1 broken", "line 2 {id:", "line 3 {id:2")
	f("["+a+","+b+"]", "line 1, record 1 {id:1", "line 1, record 2 {id:2")
	f("// exported\n[\n"+a+",\n\n"+b+"\n]\n", "line 3 {id:1", "line 5 {id:2")
	f("{\n  \"id\": 1,\n  \"user\": \"a\"\n}\n{\n  \"id\": 2\n}", "line 1 {id:1,user:a}", "line 5 {id:2")
	f("{\"customers\": [\n"+a+"\n]}", "line 2 {id:1")
	f(`{"code":0,"msg":"a \"[","data":{"total":1,"list":[`+"\n"+a+`],"page":1},"ok":true}`, "line 2 {id:1")
	f(`{"data":[`+a+`],"more":[`+b+`]}`, "line 1: something else follows")
	f(`{"code":x,"data":[`+a+`]}`, "line 1: what precedes the records is not JSON")
	f(`[["id","user"],[1,"a"]]`, "line 1, record 1 [id,user]", "line 1, record 2 [1,a]")
	f(a+"\n"+strings.Repeat("x", 2*RowBytesMax)+"\n"+b, "line 1 {id:1", "line 3 {id:2", "line 2: the line is longer")
	f("[\n"+a+",\n"+b[:9], "line 3: the file ends in the middle")
	f("[\n"+a+"\n", "line 3: the file ends in the middle")
	f("[\n"+a+",\n", "line 3: the file ends in the middle")
	f(`{"data":[`+a+`],"page":`, "line 1: the file ends in the middle")
	f("[\n"+a+"\n"+b+"]", "line 3: the record that begins here is not JSON")
	f("[\n"+a+"]\n["+b+"]", "line 2: something else follows")
	for _, empty := range []string{"", "\ufeff\r\n", "[]", "id,user\n,\n"} {
		f(empty, "the file is empty")
	}
}

func TestCellsBecomeTheFieldsOfTheirColumns(t *testing.T) {
	f := func(column, cell, want string) {
		t.Helper()
		if want[0] == '{' {
			want = "line 2 {id:1,user:a," + want[1:]
		} else {
			want = "line 2: " + column + " " + want
		}
		expectLines(t, "ID\tUser\t"+column+"\n１.0\t'a\t"+cell+"\n", Options{}, want)
	}
	f("note", " 清风，明月！ ", "{note:清风，明月！}")
	f("note", "'t Hooft", "{note:'t Hooft}")
	f("Account_Number", `="007"`, "{accounts:[{number:007}]}")
	f("account", "'6222 0005", "{accounts:[{number:6222 0005}]}")
	f("active", "FALSE", "{active:false}")
	f("link", "https://a.example https://b.example; c", "{links:[https://a.example,https://b.example,c]}")
	f("links", `["a,b"]`, "{links:[a,b]}")
	f("password", "ｐａｓｓ word'", "{password:ｐａｓｓ word'}")
	f("password", `=" 'pass"`, "{password: 'pass}")
	f("password", "pass ", "has a space at one end")
	f("password", "'pass", "has a space at one end, or begins with an apostrophe")
	f("account", "6.222E+18", "is a number that a spreadsheet has rounded")
	f("account", "6,22E+18", "is a number that a spreadsheet has rounded")
	f("note", "#N/A", "is #N/A")
	f("note", "???", "has lost its characters")
	f("active", "perhaps", "is neither true nor false")
	expectLines(t, "user,id\nsum,1\nb,1.000\nTotal,\n", Options{}, "line 2 {id:1,user:sum}", "line 3: id is not a whole number")
	expectLines(t, "id,user,note\n1,a\n2,b", Options{}, "line 3: the file ends in the middle of this row")
	expectLines(t, "id|@|user\n1|@|a\n", Options{}, "line 2 {id:1,user:a}")
	expectLines(t, "id,user\n1,a,b\n2,c\n", Options{}, "line 3 {id:2", "line 2: the row has 3 cells")
}

func TestAValueInAnUnknownColumnIsNotLostSilently(t *testing.T) {
	const table = "id,user,nite,\n1,a,,\n2,b,x,y\n"
	expectLines(t, table, Options{}, `line 3: the column "nite" is not known, and may be meant as note;`)
	expectLines(t, "id,user,Account 2\n1,a,5\n", Options{}, `line 2: the column "Account 2" is not known, and may be meant as account;`)
	expectLines(t, "id,user,\n1,a,b\n", Options{}, "line 2: column 3 has a value, but no name")
	expectLines(t, ",id,user,备注\n0,1,a,x\n", Options{}, "line 2 {id:1,user:a}", "column 1 is left out",
		`the column "备注" is left out, because it is none of id, user, password, note, active, links, account, currency`)
	expectLines(t, table, Options{IgnoreUnknown: true}, "line 2", "line 3", `the column "nite" is left out`, "column 4 is left out")
}

func TestRowsWithOneIDAreJoinedOrRejectedTogether(t *testing.T) {
	f := func(rows string, want ...string) {
		t.Helper()
		expectLines(t, "id,user,account\n"+rows, Options{}, want...)
	}
	f("1,,5\n1,a,6\n2,b,7\n1,a,8\n1,a,5\n", "line 4 {id:2", "line 2 {id:1,user:a,accounts:[{number:5},{number:6},{number:8}]}")
	f("1,a,5\n2,b,6\n1,c,7\n", "line 3 {id:2", "line 2: id 1 is also on line 4, with another user", "line 4: id 1 is also on line 2")
	f("1,a,5\n2,b,6\n1,a,6E+18\n", "line 3 {id:2", "line 2: id 1 is left out, because line 4", "line 4: account is a number")
	f("1,a,6E+18\n1,a,5\n", "line 2: account is a number", "line 3: id 1 is left out, because line 2")
	f("1,,5\n2,a,6\n1,a,7\n3,c,8\n", "line 5 {id:3", "line 2: the user is also on line 3, with another id", "line 3: the user is also on line 2")
}

func TestWholeRecordsWithOneIDMustBeOfOnePerson(t *testing.T) {
	f := func(text string, want ...string) { t.Helper(); expectLines(t, text, Options{}, want...) }
	const a = `{"id":1,"user":"a"}` + "\n"
	f(a+a, "line 1 {", "line 2 {")
	f(a+`{"id":1,"user":"a","note":"new"}`, "line 1 {", "line 2 {", "line 1: id 1 is on line 2 again")
	f(a+a+`{"id":1,"user":"b"}`, "line 1: id 1 is also on line 3, with another user", "line 2: id 1 is also on line 3", "line 3: id 1 is also on line 1")
	f(a+`{"id":2,"user":"a"}`, "line 1: the user is also on line 2, with another id", "line 2: the user is also on line 1")
}

func TestFaultsKeepTheFirstInTheOrderOfTheFile(t *testing.T) {
	faults := Faults{Keep: 3}
	for _, line := range rand.New(rand.NewPCG(1, 2)).Perm(100) {
		faults.Add(Place{Line: line + 1}, io.EOF)
	}
	if got := fmt.Sprint(faults.Count, faults.Texts()); got != "100 [line 1: EOF line 2: EOF line 3: EOF]" {
		t.Error(got)
	}
}

func TestSpoolReturnsWhatWasWrittenAndItsFileIsSecret(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	s, random := &spool{memoryMax: 100}, rand.New(rand.NewPCG(1, 2))
	defer s.close()
	var all []byte
	for i := range 200 {
		piece := fmt.Appendf(nil, "password %d", i)
		if _, err := s.Write(piece); err != nil {
			t.Fatal(err)
		}
		all = append(all, piece...)
		from := random.IntN(len(all))
		got := make([]byte, 1+random.IntN(len(all)))
		if n, err := s.ReadAt(got, int64(from)); !bytes.Equal(got[:n], all[from:min(len(all), from+len(got))]) || (err == io.EOF) != (n < len(got)) {
			t.Fatalf("at %d: %q, %v", from, got[:n], err)
		}
	}
	stored, _ := io.ReadAll(io.NewSectionReader(s.file, 0, s.size()))
	if names, _ := os.ReadDir(dir); len(names) > 0 || len(stored) < len(all)-100 || bytes.Contains(stored, []byte("password")) {
		t.Errorf("the folder has %v, and the file %q", names, stored)
	}
}

func TestEverythingIsBounded_AFileIsRefusedByItsSizeAlone(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(FileBytesMax + 1); err != nil {
		t.Skip(err)
	}
	if got := batchOf(file, Options{}); got != "the file is larger than 16 GiB; split it" {
		t.Error(got)
	}
}

func FuzzBatch(f *testing.F) {
	f.Add("id,user,account,links\n1,a,5,x;y\n2,a,6\n1,,7,z\n")
	f.Add("{\"data\":[\n{\"id\":1,\"user\":\"a\"},{\"id\":1}]}")
	f.Add("# remark\n{\n\"id\":1}{}")
	f.Fuzz(func(t *testing.T, text string) { batchOf(strings.NewReader(text), Options{}) })
}

func TestRowsThatAreNoRecordsAreToldFromRecords(t *testing.T) {
	f := func(text string, want ...string) { t.Helper(); expectLines(t, text, Options{}, want...) }
	for _, footer := range []string{"合计,1", "Grand Total,1", "总计：1户", "共 1 条记录", "(1 row)", "1 rows selected.", "制表人：张三,复核：李四", "--,----"} {
		f("id,user\n1,a\n"+footer+"\n", "line 2 {id:1")
	}
	f("user,id\nTotal,1\nTotal SA,x\n", "line 2 {id:1,user:Total}", "line 3: id is not a whole number")
	f("id,user,note\n1,a,x\nid,note,user\n2,y,b\n", "line 2 {id:1,user:a,note:x}", "line 4 {id:2,user:b,note:y}")
	f("id,user,备注\nID,User,Note\n1,a,x\n", "line 3 {id:1,user:a,note:x}")
	f("id,user,note\nID,User,备注\n1,a,x\n", "line 3 {id:1,user:a,note:x}")
	f("5\" disk\nid,user,\"note\n(any text)\",active\n1,a,x,1\n", "line 4 {id:1,user:a,note:x,active:true}")
}

func TestStandInsAreNotTakenForValues(t *testing.T) {
	expectLines(t, "id,user,password,note\n1,a,\\N,NULL\n2,b,********,\n3,c,,Null\n", Options{},
		"line 2 {id:1,user:a}", "line 4 {id:3,user:c,note:Null}", "line 3: password is masked", `\N is read as an empty cell`, "NULL is read as an empty cell")
}

func TestAmountsInAnotherUnitAreRefused(t *testing.T) {
	for header, refused := range map[string]bool{
		"金额（分）": true, "金额(单位：万元)": true, "金额 [in cents]": true, "单位：分,,\n金额": true,
		"金额（元）": false, "单位：分行\n金额": false, "金额;手续费(分)": false,
	} {
		table, err := OpenTable(strings.NewReader(header+"\n1\n"), TableOptions{}, Column{"金额"})
		if err == nil {
			table.Close()
		}
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "another unit") {
			t.Errorf("%q: %v", header, err)
		}
	}
}
