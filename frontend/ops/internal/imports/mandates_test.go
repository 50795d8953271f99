package imports

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"netbank/frontend/record"
)

const (
	mandateHeader = "客户号,卡号,协议号,合作方编号,收款账号,收款户名,币种,单笔限额,日累计限额,到期日"
	mandateLine   = "9001,6223000000000009001,KJ0001,1,6228480000000000017,青禾水务,CNY,500.00,900.00,2027-10-24"
	// releasedDigest is what 0.3.0 prints for the two agreements of withColumn.
	releasedDigest = "448725068de29f587c3b96e030ec7c8db1deb8fb8dcb6924aecfa47a0a73bbda"
)

// withColumn returns two agreements with a further column.
func withColumn(name, first, last string) string {
	return fmt.Sprintf("%s,%s\n%s,%s\n%s,%s\n", mandateHeader, name, mandateLine, first, strings.Replace(mandateLine, "KJ0001", "KJ0002", 1), last)
}

func asWorkbook(table string, edits ...func(*excelize.File)) string {
	book := excelize.NewFile()
	for n, line := range strings.Split(table, "\n") {
		cells := strings.Split(line, ",")
		_ = book.SetSheetRow("Sheet1", fmt.Sprint("A", n+1), &cells)
	}
	for _, edit := range edits {
		edit(book)
	}
	saved, _ := book.WriteToBuffer()
	return saved.String()
}

func asJSON(table string) string {
	lines := strings.Split(strings.TrimSpace(table), "\n")
	var all []map[string]string
	for n, line := range lines[1:] {
		all = append(all, map[string]string{})
		for i, cell := range strings.Split(line, ",") {
			all[n][strings.Split(lines[0], ",")[i]] = cell
		}
	}
	text, _ := json.Marshal(all)
	return string(text)
}

func everyForm(table string) []string { return []string{table, asWorkbook(table), asJSON(table)} }

// digestOf returns a file's digest, or why the file or a line is refused.
func digestOf(text string, ignore bool) (string, error) {
	f, err := ReadMandates(strings.NewReader(text), record.Options{IgnoreUnknown: ignore})
	if err != nil {
		return "", err
	}
	defer f.Close()
	if f.Faults.Count > 0 {
		return "", fmt.Errorf("%v", f.Faults.Texts())
	}
	return f.Link().Digest, nil
}

func TestMandates_AColumnThatMayRestrictRefusesTheFile(t *testing.T) {
	f := func(want error, name, first string, lasts ...string) {
		t.Helper()
		for _, last := range lasts {
			for form, text := range everyForm(withColumn(name, first, last)) {
				if _, err := digestOf(text, false); !errors.Is(err, want) {
					t.Errorf("%s with %q in form %d: %v", name, last, form, err)
				}
				if got, err := digestOf(text, want != nil); got != releasedDigest {
					t.Errorf("%s with %q left out of form %d: %s, %v", name, last, form, got, err)
				}
			}
		}
	}
	refused := record.ErrUnknownColumn
	for _, name := range []string{"解约日期", "每月最高扣款额", "是否暂停", "状态码", "cancelledOn", "END_DT", "yearly cap", "isActive", "结果码", "黑名单"} {
		f(refused, name, "", "see file")
		f(nil, name, "", "", "NULL")
	}
	for name, value := range map[string]string{"关闭日期": "20261120", "月封顶": "400", "启用": "0", "签约情况": "已退订", "result": "rejected", "其他": "400", "итог": "нет"} {
		f(refused, name, "", value)
	}
	for member, want := range map[string]error{
		`"meta":{"endDate":"2026-11-20"}`: refused, `"extra":{"active":false}`: refused, `"notes":[{"active":false}]`: refused, `"meta":{}`: nil,
	} {
		if _, err := digestOf(strings.Replace(asJSON(withColumn("x", "", "")), `"x":""`, member, 1), false); !errors.Is(err, want) {
			t.Errorf("%s: %v", member, err)
		}
	}
	f(refused, "F17", "", "2026-11-20", "20261120", "20-NOV-26", "11/20/2026", "2026年11月20日 9:30", "400", "400.00", "2万", "万元", "0", "Y", "否", "C", "正常", "Closed")
	f(refused, "备注", "柜面签约", "客户已于上月解约", "cancelled by phone", "每月最高400元", "每月限400", "月封顶四百", "400/月", "up to 400", "已退订", "2026-11-20")
	f(nil, "客户类型", "", "个人", "private customer")
	f(nil, "备注", "", "2024-03-09 柜面签约", "无", "第2批迁移", "青禾有限公司2部", "正常", "moved from the old system")
	for _, name := range []string{"序号", "开户网点", "客户姓名", "branchCode", "teller id", "phone", "#", "email", "手机号码"} {
		f(nil, name, "1", "0101", "13800001234", "万州分行", "Frozen Foods Limited")
	}
	if _, err := digestOf(withColumn("签约日期,解约日期", "2024-03-09,", ",2026-11-20"), false); !strings.Contains(fmt.Sprint(err), `line 3: the column "解约日期"`) {
		t.Errorf("the second column is not named: %v", err)
	}
	if _, err := digestOf(withColumn("网点号", "1", "1")+withColumn("冻结标志", "1", "1"), false); !errors.Is(err, refused) {
		t.Errorf("joined files: %v", err)
	}
}

func TestMandates_AUnitIsNeverDropped(t *testing.T) {
	plain := withColumn("手续费(分)", "", "")
	f := func(refused bool, what string, texts ...string) {
		t.Helper()
		for form, text := range texts {
			if got, err := digestOf(text, true); refused && !strings.Contains(fmt.Sprint(err), "another unit") || !refused && got != releasedDigest {
				t.Errorf("%s in form %d: %s, %v", what, form, got, err)
			}
		}
	}
	for unit, refused := range map[string]bool{
		"（万）": true, "(百万元)": true, "(千元/日)": true, "(人民币分)": true, "(角)": true, " (CNY '000)": true, " [k]": true, "(x10000)": true, "(CNY cents)": true,
		"（元）": false, " (CNY)": false, "(必填)": false, "(元/笔)": false,
	} {
		table := strings.Replace(plain, "日累计限额", "日累计限额"+unit, 1)
		if f(refused, unit, everyForm(table)...); refused {
			f(true, "joined "+unit, plain+table)
		}
	}
	for title, refused := range map[string]bool{
		"单位：万元": true, "协议清单,,金额单位,分": true, "限额以千元计": true, "Amounts in thousands": true, "CNY '000": true, ",,,,,,,万,万": true, "unit: fen": true,
		"单位：元": false, "单位：万州分行": false, "导出于14时27分": false, "5万元以下的协议": false, "by Wang Fen": false,
	} {
		if f(refused, title, title+"\n"+plain, asWorkbook(title+"\n"+plain), `{"note":"`+title+`","data":`+asJSON(plain)+"}"); refused {
			f(true, "below: "+title, plain+title+"\n", asWorkbook(plain+title))
		}
	}
	for format, refused := range map[string]bool{`0.00"万"`: true, `0"k"`: true, `0.00"元"`: false, `0\.0,"万"`: false} {
		f(refused, format, asWorkbook(plain, func(book *excelize.File) {
			style, _ := book.NewStyle(&excelize.Style{CustomNumFmt: &format})
			_, _ = book.SetCellValue("Sheet1", "I3", 900), book.SetCellStyle("Sheet1", "I3", "I3", style)
		}))
	}
	for _, cell := range []string{"2万", "2千元", "900分", "900 cents", "2k"} {
		if _, err := digestOf(strings.Replace(plain, "900.00", cell, 1), true); err == nil {
			t.Errorf("%s is taken", cell)
		}
	}
}

func TestMandates_AmountsInAnotherCurrencyAreRejected(t *testing.T) {
	plain := withColumn("备注", "", "")
	for name, code := range map[string]string{"美元": "USD", "usd": "USD", "港币": "HKD", "人民币元": "CNY", "RMB": "CNY", "澳元": ""} {
		for _, currency := range []string{"CNY", "USD", "HKD"} {
			table := strings.ReplaceAll(plain, "CNY", currency)
			for form, text := range append(everyForm(strings.Replace(table, "日累计限额", "日累计限额("+name+")", 1)), "单位："+name+"\n"+table) {
				if _, err := digestOf(text, true); (err == nil) != (code == currency) {
					t.Errorf("%s above %s in form %d: %v", name, currency, form, err)
				}
			}
		}
	}
}

func TestMandates_ATimeOfDayIsDropped(t *testing.T) {
	want, _ := digestOf(withColumn("生效日期", "", "2024-03-09"), false)
	for _, day := range []string{"2024-03-09 14:27:05", "2024/3/9 2:27 PM", "20240309142705", "2024-03-09T14:27:05.123+08:00", "2024年3月9日14时27分", "2024-03-09-14.27.05.000000"} {
		for form, text := range everyForm(withColumn("生效日期", "", day)) {
			if got, err := digestOf(text, false); got != want || err != nil {
				t.Errorf("%s in form %d: %v", day, form, err)
			}
		}
	}
	for _, day := range []string{"2024-03-09 25:00", "2024-03-91427", "2024-03-09-2025-03-09", "长期"} {
		if _, err := digestOf(withColumn("生效日期", "", day), false); err == nil {
			t.Errorf("%s is taken", day)
		}
	}
}
