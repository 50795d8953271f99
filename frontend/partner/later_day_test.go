package partner

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnUnknownFieldThatAsksForALaterDayIsRefused(t *testing.T) {
	h := newPatientFixture(t) // 2027-11-11 05:00 at UTC+8
	routes := h.allRoutes()
	h.expectPost(pathCampaigns, with(routes[pathCampaigns], `"date":"2027-12-01"`), 201, "")
	delete(routes, pathCampaigns)
	for path, body := range routes {
		f := func(status int, format string, parts ...string) {
			t.Helper()
			for _, part := range parts {
				member, detail := fmt.Sprintf(format, part), ""
				if status == 400 {
					detail = strings.Split(member, `"`)[1]
				}
				h.expectPost(path, with(body, member), status, detail)
			}
		}
		names := strings.Fields(`ReqdExctnDt REQD_COLLTN_DT IntrBkSttlmDt ValDt debitDate charge_date execute-at dueDate DUE.ON paymentDate payOn
			scheduledFor notBefore processingDate effectiveDate bookingDate runAt holdUntil requestedDate date when ｐａｙＤａｔｅ 扣款日期 预约时间 执行日`)
		f(400, `%q:"2027-11-12"`, names...)
		f(201, `%q:"2027-11-11"`, names...)
		f(400, `"debitOn": %s`, `"2027\/12\/1"`, `20271201`, `"20271201093000"`, `"2027\u5e7412月1日"`, `"01.12.2027"`, `"1 Dec 2027"`, `"2027-11-11T16:00:00.000Z"`,
			`"2027-12-01 09:30"`, `1827619200`, `1827619200000`, `[2027, 12, 1]`, `{"year":2027,"month":12,"day":1}`, `{"Dt":"2027-12-01"}`, `"tomorrow"`, `"T+1"`, `"明天"`)
		f(201, `"debitOn":%s`, `"2027-11-12T00:30:00+13:00"`, `"2020-01-01"`, `1825880400`, `2088123456`, `"T+0"`, `null`, `"now"`)
		f(400, "%s", `"schedule":{"date":"2027-12-01"}`, `"order":[{"payAt":"2027-12-01"}]`, `"requested.execution.date":"2027-12-01"`,
			`"delayDays":3`, `"delay":{"days":3}`, `"deferred":true`, `"immediate":false`, `"Frqcy":"MNTH"`)
		f(201, `%q:"20271201"`, "deliveryDate", "nextPaymentDate", "checkIn", "cardExpiry", "paymentId", "remark", "billingPeriodEnd", "refundableUntil", "发货日期")
		f(201, "%s", `"invoice":{"dueDate":"2027-12-01"}`, `"flight":{"date":"2027-12-01"}`, `"payment":{"checkIn":"2027-12-01"}`,
			`"delayDays":0`, `"deferred":false`, `"immediate":true`, `"retryDelay":5`)
		if path != pathMandates {
			f(201, `%q:"2027-12-01"`, "expiryDate")
			continue
		}
		f(400, `%q:"2027-12-01"`, "expiryDate", "FnlColltnDt", "到期日")
		f(201, "%s", `"expiryDate":"2028-11-30"`, `"effectiveDate":"2027-12-01","validFrom":"2027-12-01"`)
	}
}
