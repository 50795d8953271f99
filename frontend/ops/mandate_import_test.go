package ops

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/record"
)

// movingBank has a real journal, in which partner 1 may have mandates and customer 2 was removed.
type movingBank struct{ *customerBank }

func newMovingBank(t *testing.T) movingBank {
	b := movingBank{newCustomerBank(t)}
	b.posts("", lineWithPhone(2, "+8613800001234"), 200)
	b.must(&journal.Command{Body: &command.Command_RemoveCustomer{RemoveCustomer: &command.RemoveCustomer{Customer: 2, Reason: "x", Operator: "ann"}}})
	b.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: 1, Name: "Shop", Fingerprints: [][]byte{make([]byte, 32)}, DebitMax: []*command.Money{{Minor: 1000_00, Currency: "CNY"}},
	}}})
	b.h = changedPort(t, io.Discard, nil, nil, func(c *Config) {
		c.Bank, c.Credentials, c.Records, c.Archive = b, clearCredentials{}, fakeArchive{}, fakeArchive{}
		c.ArchiveKeep, c.EventsKeep = 78*time.Hour, 720*time.Hour
	})
	return b
}

func (b movingBank) Agreements(page []*command.Agreement, offset journal.UTCOffset) (all []journal.AgreementStatus, _ error) {
	for _, a := range page {
		all = append(all, b.m.Agreement(a, offset))
	}
	return all, nil
}

func (b movingBank) ImportAllowed(file journal.ImportLink) (journal.Millis, error) {
	return b.m.ImportAllowed(file), nil
}

func (b movingBank) Removed(id journal.CustomerID) (bool, error) { return b.m.Removed(id), nil }

const agreementsHeader = "customer,account,agreement,partner,creditorAccount,creditorName,currency,debitMax,dayLimit,validTo"

func agreementsIn(t testing.TB, text string) *MandateFile {
	t.Helper()
	file, err := ReadMandates(strings.NewReader(text), record.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(file.Close)
	return file
}

func checkMovingContract(c *contract) {
	const allow, pages = "/api/v1/mandate-imports", "/api/v1/mandate-imports/pages"
	const remove, readmit = "/api/v1/customers/{name}/remove", "/api/v1/customers/{name}/readmit"
	const reason = `{"reason":"x"}`
	b, last := newMovingBank(c.t), time.Now().AddDate(1, 0, 0).Format(time.DateOnly)
	file := agreementsIn(c.t, agreementsHeader+"\n1,1,A1,1,9,Shop,CNY,5,5,"+last+"\n2,2,A2,1,9,Shop,CNY,5,5,"+last+"\n1,1,A3,1,9,Shop,CNY,1001,5,"+last+"\n")
	var page []byte
	_ = file.Pages(func(p *MandatePage, _ []record.Place) (err error) { page, err = json.Marshal(p); return err })
	request, _ := json.Marshal(MandateImportRequest{File: file.Link(), Reason: "x"})
	bodies := map[string]string{allow: string(request), pages: string(page), remove: reason, readmit: reason}
	says := func(path, query string, words ...string) {
		c.t.Helper()
		said := c.check(b.h, "POST", path, query, bodies[path], http.StatusOK)
		for _, word := range words {
			if !strings.Contains(said, word) {
				c.t.Errorf("%s does not say %q: %s", path, word, said)
			}
		}
	}
	for path, body := range bodies {
		c.check(b.h, "POST", path, "", "{}", 400)
		c.check(b.h, "POST", path, "", body, 401, "Authorization", "Bearer x")
		c.check(b.h, "POST", path, "", body, 403, "Sec-Fetch-Site", "same-site")
		b.err = cluster.ErrNoLeader
		c.check(b.h, "POST", path, "", body, 503)
		b.err, b.upgrading = nil, true
		if path != readmit {
			c.check(b.h, "POST", path, "", body, 409)
		}
		b.upgrading = false
	}
	says(pages, "?dryRun=1", `"status":"new"`, "customer 2 was removed", "CNY 1001.00 is above that of partner 1, CNY 1000.00")
	c.check(b.h, "POST", pages, "", bodies[pages], 409)
	says(allow, "", "no customer is asked")
	says(allow, "", "Nothing changes")
	c.check(b.h, "POST", pages, "", strings.Replace(bodies[pages], "1001", "1000", 1), 409)
	says(pages, "", journal.ImportedID("A1").String()+`","status":"in-force"`)
	c.check(b.h, "POST", remove, "", reason, 404)
	says(remove, "", "for 120 days", "about 78 hours", "up to 30 days", "readmit --id 1")
	b.posts("/id%201/block", reason, 404, "customer 1 was removed")
	b.posts("?dryRun=1", lineWithPhone(2, "+8613800001234"), 422, "customer 2 was removed")
	c.check(b.h, "POST", readmit, "", reason, 404)
	says(readmit, "")
	b.posts("", lineWithPhone(2, "+8613800001234"), 200)
}

func TestMandateFile_HasOneDigestInEveryForm(t *testing.T) {
	const plain = agreementsHeader + "\n1,62220001,A1,1,62284800,Shop,CNY,1000.50,2000,2027-03-01\n"
	want := agreementsIn(t, plain).Link()
	f := func(text string) {
		t.Helper()
		if file := agreementsIn(t, text); file.Link() != want || want.Count != 1 {
			t.Errorf("%.200q is read as %+v: %v", text, file.Link(), file.Faults.Texts())
		}
	}
	f("协议清单\n协议号;客户号;账号;支付平台编号;收款账号;收款户名;币种;单笔限额(元);日限额;到期日;状态\n" +
		"Ａ１;1;6222 0001;1;6228-4800;Shop;cny;1000,5;2,000.00;2027年3月1日;正常\n合计;1\n")
	for _, day := range []string{"20270301", "2027/3/1", "2027-03-01 23:59:59", "2027-03-01T00:00:00.000"} {
		f(strings.Replace(plain, "2027-03-01", day, 1))
	}
	for _, from1904 := range []bool{false, true} {
		book, header := excelize.NewFile(), strings.Split(agreementsHeader, ",")
		_ = book.SetWorkbookProps(&excelize.WorkbookPropsOptions{Date1904: &from1904})
		_ = book.SetSheetRow("Sheet1", "A1", &header)
		_ = book.SetSheetRow("Sheet1", "A2",
			&[]any{1, "62220001", "A1", 1, "62284800", "Shop", "CNY", 1000.5, 2000, time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)})
		saved, err := book.WriteToBuffer()
		if err != nil {
			t.Fatal(err)
		}
		f(saved.String())
	}
	if file := agreementsIn(t, string(MandatesTemplate())); file.Count != 1 {
		t.Errorf("the template: %v", file.Faults.Texts())
	}
}

func TestMandateFile_RejectsWhatCouldBeMisread(t *testing.T) {
	const line = "1,62220001,A1,1,62284800,Shop,CNY,500,2000,2027-03-01,\n"
	f := func(old, changed, want string) {
		t.Helper()
		file := agreementsIn(t, agreementsHeader+",status\n"+strings.Replace(line, old, changed, 1))
		if got := fmt.Sprint(file.Faults.Texts()); file.Count != 0 || !strings.Contains(got, want) || strings.Contains(got, "6222") {
			t.Errorf("%q: %d lines, %s; want %q", changed, file.Count, got, want)
		}
	}
	f("\n", "\n"+strings.Replace(line, "A1", "0a1", 1), "line 2: the agreement number is also on line 3; neither")
	f("A1", "=A1", "beginning with a letter or a digit")
	f("A1", "2024001.0", "only its digits")
	f("A1", `"2,024,001"`, "only its digits")
	f("A1", "2.02401E+19", "rounded")
	f("2027-03-01", "01/03/2027", "year first")
	f("2027-03-01", "2027-02-30", "year first")
	f("2027-03-01", "2027-03-01T16:00:00Z", "no time")
	f(",2000", ",0", "dayLimit is 0")
	f(",2000", ",", "dayLimit is missing")
	f(",2000", ",2.000", "dayLimit")
	f("62284800", "DE00370400440532013000", "check digits")
	f("Shop", "Sh\u202eop", "invisible")
	f(",\n", ",已解约\n", "only agreements in force")
}

func TestMandateFile_PagesFitAnEntryAndLeadToTheDigest(t *testing.T) {
	text := agreementsHeader + ",notificationURI\n"
	for i := range 400 {
		text += fmt.Sprintf("1,1,A%d,1,9,Shop,CNY,5,5,2027-03-01,%s\n", i, strings.Repeat("u", i/300*1000))
	}
	b, file, pages := newMovingBank(t), agreementsIn(t, text), 0
	post := func(path string, body any) {
		text, _ := json.Marshal(body)
		if w := send(b.h, "POST", "/api/v1/mandate-imports"+path, token, string(text)); w.Code != http.StatusOK {
			t.Errorf("page %d: %s", pages, w.Body)
		}
	}
	post("", MandateImportRequest{File: file.Link(), Reason: "x"})
	if err := file.Pages(func(p *MandatePage, _ []record.Place) error { pages++; post("/pages", p); return nil }); err != nil || pages != 4 {
		t.Errorf("%d pages: %v", pages, err)
	}
}

func FuzzReadMandates(f *testing.F) {
	f.Add(string(MandatesTemplate()))
	f.Fuzz(func(t *testing.T, text string) {
		file, err := ReadMandates(strings.NewReader(text), record.Options{})
		if err != nil {
			return
		}
		defer file.Close()
		lines := 0
		if err := file.Pages(func(p *MandatePage, _ []record.Place) error { lines += len(p.Lines); return nil }); err != nil || lines != file.Count {
			t.Errorf("the pages have %d of %d lines: %v", lines, file.Count, err)
		}
	})
}
