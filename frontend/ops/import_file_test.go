package ops

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"netbank/frontend/record"
)

// uploadOf returns the lines that are sent for a file, and what is said about it.
func uploadOf(read func(io.Reader, record.Options) (*record.Batch, error), file string) (lines, said string) {
	batch, err := read(strings.NewReader(file), record.Options{})
	if err != nil {
		return "", err.Error()
	}
	defer batch.Close()
	_ = batch.Each(func(_ record.Place, text []byte) error {
		lines += string(text) + "\n"
		return nil
	})
	return lines, strings.Join(append(batch.Faults.Texts(), batch.Warnings...), "\n")
}

func TestReadCustomers_TablesGiveTheSameCustomersAsJSON(t *testing.T) {
	const want = `{"id":31,"username":"qiushi","password":"nine; \"grey\", herons","phone":"+8613900000031","name":"沈秋石","reservedMessage":"远山，近水","tier":1,"locale":"zh-CN",` +
		`"accounts":[{"number":"6222000000000000031","currency":"CNY","label":"活期"},{"number":"0012","currency":"HKD","label":"Café"}]}` + "\n"
	const table = "名单\n\nID,User Name,PASSWORD,Phone,Name,reserved_message,Tier,Locale,Account,Currency,Label,\n" +
		"31,qiushi,\"nine; \"\"grey\"\", herons\",+8613900000031,沈秋石,远山，近水,1,zh-CN,6222000000000000031,CNY,活期,\n31,qiushi,,,,,,,0012,HKD,Café,\n,,,\n"
	for _, e := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF8, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		for _, delimiter := range []string{",", ";", "\t"} {
			text, _ := e.NewEncoder().String(strings.NewReplacer(", ", ", ", ",", delimiter, "\n", "\r\n").Replace(table))
			lines, said := uploadOf(ReadCustomers, text)
			var c Customer
			var got bytes.Buffer
			if err := record.Read([]byte(lines), &c); err != nil || json.NewEncoder(&got).Encode(c) != nil || got.String() != want || said != "" {
				t.Errorf("%v with %q: %s%s, %v", e, delimiter, &got, said, err)
			}
		}
	}
}

func TestReadImports_FindWhatTheNodeCannotSee(t *testing.T) {
	f := func(read func(io.Reader, record.Options) (*record.Batch, error), file string, records int, want string) {
		t.Helper()
		if lines, said := uploadOf(read, file); strings.Count(lines, "\n") != records || !strings.Contains(said, want) {
			t.Errorf("%q gives %s%s; want %q", file, lines, said, want)
		}
	}
	const header = "id,username,account,currency\n"
	f(ReadCustomers, header+"1,wang\n2,ｗａｎｇ\n", 0, "line 2: the user name is also on line 3")
	f(ReadCustomers, customerLine+"\n"+strings.Replace(customerLine, "王小雨", "李", 1), 0, "line 1: id 7 is also on line 2")
	f(ReadCustomers, header+"1,a,5,CNY\n1,a,6,RMB\n", 0, "line 3: customer 1: ")
	f(ReadCustomers, header+"1,a,5,CNY\n,,6,CNY\n", 1, "line 3: id is missing")
	f(ReadCustomers, header+"1,a,6222000000000010000,CNY\n", 1, "only zeros after its 15th digit")
	f(ReadCustomers, header+"1,a,6222000000000010000,CNY\n2,b,6222000000000020000,CNY\n", 0, "only zeros after its 15th digit")
	const iban = "id,username,account,currency,iban\n1,a,4,CNY,\n1,a,5,EUR,DE89370400440532013000\n"
	f(ReadCustomers, iban+"2,b,6,eur,DE89 3704 0044 0532 0130 00\n", 0, "line 2: the IBAN is also on line 4, with another account number")
	f(ReadCustomers, iban+"2,b,5,EUR,DE89370400440532013000\n3,c,6,USD,DE89370400440532013000\n", 3, "")
	f(ReadPartners, fmt.Sprintf("id,name,fingerprint\n1,a,%s\n2,b,%sAB\n", strings.Repeat("ab", 32), strings.Repeat("AB:", 31)), 0, "line 2: the fingerprint is also on line 3")
	if lines, _ := uploadOf(ReadPartners, "id,name,Debit Max,currency\n1,a,1000,CNY\n1,a,\"20,5\",HKD\n"); !strings.Contains(lines, `[{"currency":"CNY","amount":"1000"},{"currency":"HKD","amount":"20.5"}]`) {
		t.Error(lines)
	}
}

func TestTemplatesAreImportedAsTheyAre(t *testing.T) {
	f := func(kind string, read func(io.Reader, record.Options) (*record.Batch, error), template []byte) {
		t.Helper()
		lines, said := uploadOf(read, string(template))
		if w := send(newPort(t, &fakeBank{}), "POST", "/api/v1/"+kind, token, lines); said != "" || w.Code != http.StatusOK || strings.TrimSpace(w.Body.String()) != `{"imported":1,"failed":0}` {
			t.Errorf("%s: %s, %s", template, said, w.Body)
		}
	}
	f("customers", ReadCustomers, CustomersTemplate())
	f("partners", ReadPartners, PartnersTemplate())
}
