package partner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
)

func TestAnUnknownFieldThatAsksForALaterDayIsRefused(t *testing.T) {
	h := newPatientFixture(t) // 2027-11-11 05:00 at UTC+8
	routes := h.allRoutes()
	h.expectPost(pathCampaigns, with(routes[pathCampaigns], `"date":"2027-12-01"`), 201, "")
	delete(routes, pathCampaigns)
	for path, body := range routes {
		f := func(status int, format string, parts ...string) {
			t.Helper()
			if path == pathPayments || path == pathMandates { // the customer confirms these
				status = 201
			}
			for _, part := range parts {
				member, detail := fmt.Sprintf(format, part), ""
				if status == 400 {
					detail = strings.Split(member, `"`)[1]
				}
				h.expectPost(path, with(body, member), status, detail)
			}
		}
		names := strings.Fields(`ReqdExctnDt REQD_COLLTN_DT IntrBkSttlmDt ValDt debitDate charge_date execute-at dueDate DUE.ON paymentDate payOn
			scheduledFor notBefore processingDate effectiveDate bookingDate runAt holdUntil requestedDate date when ｐａｙＤａｔｅ 扣款日期 预约时间 执行日
			drawDate presentmentDate appointDate`)
		f(400, `%q:"2027-11-12"`, names...)
		f(201, `%q:"2027-11-11"`, names...)
		f(400, `"debitOn": %s`, `"2027\/12\/1"`, `20271201`, `"20271201093000"`, `"2027\u5e7412月1日"`, `"01.12.2027"`, `"1 Dec 2027"`, `"2027-11-11T16:00:00.000Z"`,
			`"2027-12-01 09:30"`, `1827619200`, `1827619200000`, `[2027, 12, 1]`, `{"year":2027,"month":12,"day":1}`, `{"Dt":"2027-12-01"}`, `"tomorrow"`, `"T+1"`, `"明天"`)
		f(201, `"debitOn":%s`, `"2027-11-12T00:30:00+13:00"`, `"2020-01-01"`, `1825880400`, `"T+0"`, `null`, `"now"`)
		f(400, "%s", `"schedule":{"date":"2027-12-01"}`, `"order":[{"payAt":"2027-12-01"}]`,
			`"delayDays":3`, `"delay":{"days":3}`, `"deferred":true`, `"immediate":false`, `"immediate":0`, `"immediate":"N"`, `"payNow":"否"`)
		f(201, `%q:"20271201"`, "deliveryDate", "nextPaymentDate", "checkIn", "cardExpiry", "paymentId", "remark", "billingPeriodEnd", "refundableUntil", "发货日期")
		f(201, "%s", `"invoice":{"dueDate":"2027-12-01"}`, `"flight":{"date":"2027-12-01"}`, `"payment":{"checkIn":"2027-12-01"}`,
			`"delayDays":0`, `"deferred":false`, `"immediate":true`, `"retryDelay":5`)
		f(400, `"debitDate":%s`, `"280115"`, `"15/01/28"`, `"28/01/15"`, `"15JAN2028"`, `"Sat Jan 15 00:00:00 CST 2028"`, `"/Date(1830000000000)/"`,
			`{"day":15,"month":1,"year":2028}`, `15`, `"月底"`, `["2027-11-11","2027-12-01"]`, `"`+strings.Repeat("later ", 20)+`"`)
		f(201, `"debitDate":%s`, `"271111"`, `"271110"`, `"11/11/27"`, `"11NOV2027"`, `"Thu Nov 11 23:00:00 CST 2027"`, `"/Date(1825880400000)/"`,
			`{"day":11,"month":11,"year":2027}`, `[2027,11,11]`, `{"Dt":"2027-11-11"}`, `""`, `{}`)
		f(201, `%q:"2027-12-01"`, "expiryDate", "paymentExpiryDate", "policyEffectiveDate", "保单生效日期")
		f(201, `"ticket":{%q:"2027-12-01"}`, "startTime", "from", "scheduledAt", "effectiveDate", "dueDate")
		f(201, "%s", `"booking":{"from":"2027-12-01"}`, `"flight":{"delay":3}`, `"immediate":1`, `"immediate":"Y"`, `"payTime":"143000"`, `"payer":2088123456`)
		h.expectPost(path, with(body, `"requested.execution.date":"2027-12-01"`), 400, "requested.execution.date")
		h.expectPost(path, with(body, `"Frqcy":"MNTH"`), 400, "Frqcy")
	}
}

func TestALaterDayIsSeenHoweverItsOffsetIsWritten(t *testing.T) {
	now := journal.MillisOf(time.Date(2027, 1, 2, 1, 0, 0, 0, time.UTC))
	today := journal.DayOf(now, 0)
	for text, want := range map[string]journal.Day{
		"2027-01-02T20:00:00-08": today + 1, "2027-01-02 20:00:00-0800": today + 1, "2027-01-02t20:00:00-08:00": today + 1,
		"2027-01-03T02:00:00+08": today,
	} {
		if days := daysIn(text, now, 0); len(days) != 1 || days[0] != want {
			t.Errorf("%s is on %v, want %v", text, days, want)
		}
	}
}
