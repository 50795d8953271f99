package ops

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestImport_RefusesWhatCannotWorkAndWarnsOfALockOut(t *testing.T) {
	b := newJournalBank(t)
	f := func(kind, line string, status int, want string) {
		t.Helper()
		for _, query := range []string{"?dryRun=1", ""} {
			if w := send(b.port(nil), "POST", "/api/v1/"+kind+query, token, line); w.Code != status || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s%s: %d %s, want %q", line, query, w.Code, w.Body, want)
			}
		}
	}
	f("partners", `{"id":2,"name":"Shop","redirectURIs":["shop.example/return"]}`, http.StatusUnprocessableEntity, "must start with https://")
	f("partners", `{"id":2,"name":"Shop","notificationURIs":["http://shop.example"]}`, http.StatusUnprocessableEntity, "notificationURIs")
	f("partners", `{"id":2,"name":"Shop"}`, http.StatusOK, "line 1: partner 2 has no fingerprints, so it is locked out")
	f("customers", strings.Replace(customerLine, "CNY", "RMB", 1), http.StatusUnprocessableEntity, "write CNY")
	f("customers", strings.Replace(customerLine, `"id":7`, `"id":"7"`, 1), http.StatusUnprocessableEntity, "id cannot be this string; write a whole number")
	f("customers", strings.Replace(customerLine, "lotus-river-42", "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAA", 1), http.StatusUnprocessableEntity, "give it as passwordHash")
	f("customers", strings.Replace(customerLine, `"wang"`, `"li","locale":"fr"`, 1), http.StatusOK, "is neither en nor zh-CN")
}

func TestImport_NamesBadLinesInOrder(t *testing.T) {
	for query, listed := range map[string]int{"": 10, "?allErrors=1": 250} {
		var out Imported
		w := send(newPort(t, &fakeBank{}), "POST", "/api/v1/customers"+query, token, strings.ReplaceAll(customerLines(250), "CNY", "RMB"))
		if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil || out.Failed != 250 || len(out.Errors) != listed {
			t.Fatalf("%d of %d errors, %v", len(out.Errors), out.Failed, err)
		}
		for i, text := range out.Errors {
			if !strings.HasPrefix(text, fmt.Sprintf("line %d: ", i+1)) {
				t.Fatalf("error %d is %s", i+1, text)
			}
		}
	}
}

func TestReadPlanFile_TakesEveryForm(t *testing.T) {
	for _, text := range []string{
		"\ufeffname: calm\r\ndescription: 新\r\nclosed: [inquiry]\r\nworkers: 4\r\n",
		"{\n\t\"name\": \"calm\", \"description\": \"新\", \"closed\": [\"inquiry\"], \"workers\": 4}",
		`[{"name":"calm","description":"新","closed":["inquiry"],"workers":4}]`,
		"Name;Description;Closed;Workers\ncalm;新;inquiry;4\n",
	} {
		if p, err := ReadPlanFile(strings.NewReader(text)); err != nil || p.Name != "calm" || p.Description != "新" || p.Workers != 4 || !slices.Equal(p.Closed, []string{"inquiry"}) {
			t.Errorf("%q gives %+v, %v", text, p, err)
		}
	}
	_, err := ReadPlanFile(strings.NewReader("name,workers\na,1\nb,2\n"))
	if !strings.Contains(fmt.Sprint(err), "second record") {
		t.Errorf("two rows give %v", err)
	}
	_, err = ReadPlanFile(strings.NewReader("name: calm\ndescription: \xd0\xc2\n"))
	if fmt.Sprint(err) != "line 2: the text is not UTF-8; save the file in UTF-8" {
		t.Errorf("GBK gives %v", err)
	}
}

func TestReadPlanFile_RefusesAnUnknownColumn(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := ReadPlanFile(strings.NewReader(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q gives %v, want %s", text, err, want)
		}
	}
	f("name,lineWaitMaxMinutes\ncalm,5\n", `line 2: the column "lineWaitMaxMinutes" is none of name, description, `)
	f("Seats;Name;Workers\r\n64;calm;4\r\n", `the column "Seats" is none of`)
	f("name\t关闭\ncalm\tinquiry\n", `the column "关闭" is none of`)
	f(`[{"name":"calm","seats":64}]`, "seats")
}

func TestReadPlanFile_PassesOverWhatSetsNothing(t *testing.T) {
	for _, text := range []string{
		"name,lineWaitMaxSeconds,remark,\ncalm,300,,\n",
		",name,Line Wait Max Seconds\n0,calm,300\n", // a data frame numbers its rows
	} {
		if p, err := ReadPlanFile(strings.NewReader(text)); err != nil || p.Name != "calm" || p.LineWaitMaxSeconds != 300 {
			t.Errorf("%q gives %+v, %v", text, p, err)
		}
	}
}
