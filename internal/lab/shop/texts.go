package shop

import (
	"strconv"
	"strings"
)

// language is a tag of BCP 47.
type language string

const (
	english language = "en"
	chinese language = "zh-CN"
)

// say returns a text with the arguments in place of {1}, {2} and so on, or nothing if there is no text of that name.
func (l language) say(name string, args ...string) string {
	text := texts[name].english
	if l == chinese {
		text = texts[name].chinese
	}
	for i, arg := range args {
		text = strings.ReplaceAll(text, "{"+strconv.Itoa(i+1)+"}", arg)
	}
	return text
}

// at returns the URL of one of the bank's pages in this language.
func (l language) at(url string) string {
	if strings.Contains(url, "?") {
		return url + "&lang=" + string(l)
	}
	return url + "?lang=" + string(l)
}

var texts = map[string]struct{ english, chinese string }{
	"shop":        {"Demo Shop", "示例商店"},
	"language":    {"Language", "语言"},
	"front":       {"Today only", "今日特惠"},
	"back":        {"Back to the shop", "返回商店"},
	"elsewhere":   {"In a new tab:", "在新标签页打开："},
	"my-payments": {"My payments", "我的付款"},
	"my-mandates": {"My mandates", "我的代扣授权"},
	"phone":       {"Demo phone", "演示手机"},
	"made-up": {
		"The goods and the money are made up. This shop forgets its orders and links when the demo is restarted; the bank does not.",
		"商品和资金均为虚构。演示重启后，本店不保留订单和绑定，银行则会保留。",
	},

	"lamp":            {"Reading lamp", "阅读台灯"},
	"tea":             {"Spring tea, 250 g", "春茶 250 克"},
	"coat":            {"Winter coat", "冬季大衣"},
	"pay-net-banking": {"Pay by net-banking", "网银支付"},
	"pay-one-click":   {"Pay with one click", "一键支付"},
	"too-dear":        {"Above your limit for one click", "超过一键支付的单笔限额"},

	"advice-busy":           {"The bank is busy", "银行繁忙"},
	"advice-wait":           {"You may have to wait in line to pay by net-banking.", "使用网银支付可能需要排队。"},
	"advice-wait-seconds":   {"To pay by net-banking, you will wait about {1} seconds in line.", "使用网银支付预计排队约 {1} 秒。"},
	"advice-wait-minutes":   {"To pay by net-banking, you will wait about {1} minutes in line.", "使用网银支付预计排队约 {1} 分钟。"},
	"advice-later":          {"You can still confirm by net-banking. The bank may then make the payment later.", "您仍可通过网银确认付款，银行可能稍后才完成扣款。"},
	"advice-mandate":        {"One click is faster just now", "现在使用一键支付更快"},
	"advice-mandate-linked": {"With one click you need not wait.", "一键支付无需排队。"},
	"advice-mandate-link":   {"Link your account below. You sign in at the bank once, and after that you pay without waiting.", "请在下方绑定账户：只需登录银行一次，之后付款无需排队。"},
	"advice-full":           {"The bank is full", "银行暂时无法受理更多付款"},
	"advice-full-text":      {"It cannot take more payments just now. Come back in a few minutes.", "请过几分钟再来。"},
	"advice-full-until":     {"It asks us to send no payments until {1}.", "银行要求本店在 {1} 之前暂停发起付款。"},
	"advice-closed":         {"The bank is closed for maintenance", "银行系统维护中"},
	"advice-closed-text":    {"Nobody can pay just now. It expects to be back at {1}.", "暂时无法付款，预计 {1} 恢复。"},
	"advice-outage":         {"The bank will close for maintenance", "银行即将进行系统维护"},
	"advice-outage-text":    {"The bank takes no payments from {1} to {2}.", "{1} 至 {2} 期间银行暂停受理付款。"},

	"link-title": {"Pay with one click", "一键支付"},
	"link-offer": {
		"Link your account once, then pay without a password or code: up to {1} at a time, {2} a day and {3} a month.",
		"绑定一次账户，付款无需密码和验证码：单笔最多 {1}，每日最多 {2}，每月最多 {3}。",
	},
	"link":                  {"Link my account", "绑定我的账户"},
	"link-again":            {"Link my account again", "重新绑定账户"},
	"link-awaiting":         {"Your account is not linked yet: the bank is waiting for your consent.", "账户尚未绑定：银行正在等待您确认。"},
	"link-cancel":           {"Do not link it", "不绑定了"},
	"link-in-force":         {"Your account is linked", "账户已绑定"},
	"link-stale":            {"The bank does not answer just now, so this may be out of date.", "银行暂时没有响应，以下信息可能不是最新的。"},
	"unlink":                {"Unlink my account", "解除绑定"},
	"link-declined":         {"Your account was not linked: the request was cancelled, or not confirmed in time.", "账户未绑定：请求已取消，或未在规定时间内确认。"},
	"link-expired":          {"The link to your account has expired.", "账户绑定已到期。"},
	"link-revoked":          {"The link to your account has been revoked.", "账户绑定已解除。"},
	"link-revoked-customer": {"You have revoked the link at your bank.", "您已在银行解除绑定。"},
	"link-revoked-partner":  {"You have unlinked your account. We can no longer debit it.", "您已解除绑定，本店无法再从您的账户扣款。"},
	"link-revoked-bank":     {"Your bank has revoked the link. It can tell you why.", "银行已解除绑定，原因请咨询银行。"},
	"link-gone":             {"{1} Nothing was charged. Link your account again, or pay by net-banking.", "{1}本次未扣款。请重新绑定账户，或使用网银支付。"},
	"term-debit":            {"Largest payment", "单笔限额"},
	"term-day":              {"Left today", "今日剩余"},
	"term-month":            {"Left this month", "本月剩余"},
	"term-last":             {"Last day", "截止日"},
	"of-day":                {"of {1}", "限额 {1}"},
	"of-month":              {"of {1}\nuntil {2}", "限额 {1}\n截至 {2}"},

	"orders":          {"Your orders", "您的订单"},
	"amount":          {"Amount", "金额"},
	"item":            {"Item", "商品"},
	"way":             {"Method", "支付方式"},
	"way-one-click":   {"One click", "一键支付"},
	"way-net-banking": {"Net-banking", "网银支付"},
	"order-number":    {"Order", "订单号"},
	"payment-number":  {"Payment", "付款编号"},
	"notified":        {"The bank has also told us this in a signed notification.", "银行也已通过签名通知告知本店这一结果。"},
	"to-bank":         {"Continue at the bank", "前往银行继续"},
	"retry":           {"Try again", "重试"},
	"cancel":          {"Cancel, and pay in another way", "取消付款，改用其他方式"},
	"check":           {"Check again now", "立即刷新"},

	"state-paid":        {"Paid", "已付款"},
	"state-refunded":    {"{1} refunded", "已退款 {1}"},
	"state-unconfirmed": {"Not paid yet", "待付款"},
	"state-confirmed":   {"Confirmed, not paid yet", "已确认，尚未付款"},
	"state-cancelled":   {"Cancelled", "已取消"},
	"state-failed":      {"Not paid", "付款未成功"},
	"state-unknown":     {"Outcome not known", "结果不明"},
	"state-waiting":     {"Waiting for the bank", "等待银行确认"},

	"order-paid":             {"Thank you, your payment has arrived", "谢谢，已收到付款"},
	"order-paid-text":        {"We ship your order. You can see the payment under My payments at your bank.", "本店即将发货。您可以在银行的“我的付款”中查看这笔付款。"},
	"order-refunded":         {"Refunded in full", "已全额退款"},
	"order-part-refunded":    {"Refunded in part", "已部分退款"},
	"order-unconfirmed":      {"Not paid yet", "尚未付款"},
	"order-unconfirmed-text": {"The bank is waiting for you to confirm this payment.", "银行正在等待您确认这笔付款。"},
	"order-cancelled":        {"Payment cancelled", "付款已取消"},
	"order-cancelled-text":   {"Nothing was charged.", "本次未扣款。"},
	"order-failed":           {"Not paid", "付款未成功"},
	"order-failed-text":      {"The bank has rejected this payment. Nothing was charged.", "银行拒绝了这笔付款，本次未扣款。"},
	"order-unknown":          {"We do not know whether you have paid", "无法确定是否已付款"},
	"order-unknown-text":     {"Before you pay again, look under My payments at your bank, or call it.", "再次付款前，请先在银行的“我的付款”中查看，或致电银行。"},
	"order-waiting":          {"Waiting for the bank", "正在等待银行确认"},
	"order-waiting-text": {
		"We do not know the outcome yet. Do not pay again: this page keeps asking, and you are charged once at most.",
		"目前还不知道结果，请勿重复付款。本页会自动刷新，最多只会扣款一次。",
	},

	"order-confirmed": {"Confirmed, not paid yet", "已确认，尚未付款"},
	"order-confirmed-text": {
		"Your bank will make this payment by itself, so you may leave. Keep enough money in your account. We ship your order once it is paid.",
		"银行会自动完成这笔付款，您可以离开本页。请确保账户余额充足。收到款项后，本店即会发货。",
	},
	"cancel-failed": {"You may still be charged", "这笔付款仍可能扣款"},
	"cancel-failed-text": {
		"The bank has not confirmed the cancellation, and may be making the payment already. Do not pay again: look at your order in the shop first.",
		"银行尚未确认取消，可能已在处理这笔付款。请勿重复付款，先在商店中查看您的订单。",
	},

	// The reasons of the partner API.
	"reason-declined": {
		"Your bank has declined this payment, for example because the balance is too low. Nothing was charged.",
		"银行拒绝了这笔付款，例如因为余额不足。本次未扣款。",
	},
	"reason-not-sent":              {"The bank could not carry out this payment in time. Nothing was charged.", "银行未能及时处理这笔付款，本次未扣款。"},
	"reason-core-unavailable":      {"The bank's systems were not available. Nothing was charged.", "银行系统暂时不可用，本次未扣款。"},
	"reason-reversed":              {"The bank could not complete this payment, and has reversed it. Nothing remains charged.", "银行未能完成这笔付款，已冲正，不会产生扣款。"},
	"reason-resolved-by-operator":  {"The bank has checked this payment: it did not go through. Nothing was charged.", "经银行核实，这笔付款未成功，未扣款。"},
	"reason-expired":               {"This payment was not confirmed in time. Nothing was charged.", "这笔付款未在规定时间内确认，未扣款。"},
	"reason-cancelled-by-customer": {"You have cancelled this payment at the bank. Nothing was charged.", "您已在银行取消这笔付款，未扣款。"},
	"reason-cancelled-by-partner":  {"We have cancelled this payment. Nothing was charged.", "本店已取消这笔付款，未扣款。"},
	"reason-mandate-not-in-force": {
		"Your account is not linked. Nothing was charged. Link it, or pay by net-banking.",
		"账户未绑定，本次未扣款。请绑定账户，或使用网银支付。",
	},
	"reason-single-limit": {
		"This costs more than you allow us to debit at a time. Nothing was charged. You can pay it by net-banking.",
		"金额超过了您授权的单笔限额，本次未扣款。您可以使用网银支付。",
	},
	"reason-period-limit": {
		"This costs more than is left of your limit for the day or the month. Nothing was charged. You can pay it by net-banking.",
		"金额超过了每日或每月限额的剩余额度，本次未扣款。您可以使用网银支付。",
	},
	"reason-bank-payment-limit": {"This costs more than your bank allows for one payment. Nothing was charged.", "金额超过了银行的单笔限额，本次未扣款。"},
	"reason-bank-day-limit":     {"This would exceed what your bank allows in a day. Nothing was charged.", "这笔付款会超过银行的每日限额，本次未扣款。"},
	"reason-bank-mandate-day-limit": {
		"This would exceed what your bank allows by one-click payments in a day. Nothing was charged. You can pay it by net-banking.",
		"这笔付款会超过银行的每日代扣限额，本次未扣款。您可以使用网银支付。",
	},
	"reason-customer-limit": {
		"This would exceed the daily limit that you have set at your bank. Nothing was charged. You can change it on the bank's Security page.",
		"这笔付款会超过您在银行设置的每日限额，本次未扣款。您可以在银行的安全设置中修改限额。",
	},
	"reason-customer-blocked": {"Your bank allows no payments from your account at the moment. Nothing was charged. Call your bank.", "银行目前不允许从您的账户付款，本次未扣款。请致电银行。"},
	"reason-partner-locked":   {"The bank has stopped payments to this shop. Nothing was charged.", "银行已暂停向本店付款，本次未扣款。"},
	"reason-risk-denied":      {"Your bank has declined this payment. Nothing was charged. Call your bank.", "银行拒绝了这笔付款，本次未扣款。请致电银行。"},
	"reason-account-removed": {
		"The account that you have linked is no longer available. Nothing was charged. Pay by net-banking, or unlink it and link another one.",
		"您绑定的账户已不可用，本次未扣款。请使用网银支付，或解除绑定后绑定其他账户。",
	},
	string(refusedBusy):  {"The bank could not take this payment just now. Nothing was charged. Try again in a moment.", "银行暂时无法受理这笔付款，本次未扣款。请稍后重试。"},
	string(refusedOther): {"The bank did not accept our request. Nothing was charged.", "银行未受理本店的请求，本次未扣款。"},

	"refunds":             {"Refunds", "退款"},
	"refund":              {"Refund", "退款"},
	"refund-amount":       {"Amount to refund, in CNY", "退款金额（元）"},
	"refund-hint":         {"All or part of {1}. It goes back to the account you paid from.", "最多可退 {1}，可部分退款。款项将退回原付款账户。"},
	"refund-amount-wrong": {"Enter an amount from 0.01 to {1}, in digits with at most two decimal places.", "请输入 0.01 至 {1} 之间的金额，最多两位小数。"},
	"refund-nothing":      {"There is nothing to refund of this order.", "该订单没有可退的金额。"},
	"refund-too-many":     {"This shop makes at most {1} refunds for one order.", "每个订单最多退款 {1} 次。"},
	"refund-paid":         {"Refunded", "已退款"},
	"refund-failed":       {"Not refunded", "退款未成功"},
	"refund-unknown":      {"Outcome not known: ask your bank", "结果不明，请咨询银行"},
	"refund-waiting":      {"Waiting for the bank", "等待银行确认"},

	"refund-declined":                    {"The bank has declined this refund, for example because the account is closed.", "银行拒绝了这笔退款，例如因为账户已注销。"},
	"refund-not-refundable":              {"The bank refunds a payment for 90 days only.", "银行只受理 90 天内付款的退款。"},
	"refund-refund-limit":                {"This is more than is left of the payment.", "金额超过了这笔付款的剩余可退金额。"},
	"refund-original-disputed":           {"The bank is checking this payment. Try again later.", "银行正在核对这笔付款，请稍后再试。"},
	"refund-" + string(refusedNoRefunds): {"This bank's core banking system takes no refunds.", "该银行的核心系统不支持退款。"},
	"refund-" + string(refusedOther):     {"The bank did not accept our request.", "银行未受理本店的请求。"},
	"refund-other":                       {"The bank could not carry it out just now. Try again in a moment.", "银行暂时无法处理，请稍后重试。"},

	"no-page":      {"There is no such page", "页面不存在"},
	"no-page-text": {"Check the address, or go back to the shop.", "请检查网址，或返回商店。"},
	"no-item":      {"We do not sell this", "没有这件商品"},
	"no-item-text": {"Choose one of the items in the shop.", "请在商店中选择一件商品。"},
	"no-order":     {"We do not know this order", "没有找到该订单"},
	"no-order-text": {
		"It was made in another browser, by another program, or before the demo was restarted. My payments at your bank shows whether it was paid.",
		"该订单来自其他浏览器或其他程序，或是在演示重启之前创建的。是否已付款，请在银行的“我的付款”中查看。",
	},
	"no-link":       {"Your account is not linked", "账户未绑定"},
	"no-link-text":  {"Nothing was charged. Link your account in the shop, or pay by net-banking.", "本次未扣款。请在商店中绑定账户，或使用网银支付。"},
	"bad-form":      {"We did not carry this out", "该操作未执行"},
	"bad-form-text": {"The page was out of date or came from another site, or your browser keeps no cookies. Start again in the shop.", "页面已过期或来自其他网站，或浏览器未保存 Cookie。请返回商店重新操作。"},

	"link-failed":      {"We cannot link your account just now", "暂时无法绑定账户"},
	"link-failed-text": {"The bank did not take our request. Try again in a moment, or pay by net-banking.", "银行未受理本店的请求。请稍后重试，或使用网银支付。"},
	"link-foreign":     {"Your account was not linked", "账户未绑定"},
	"link-foreign-text": {
		"This request was not made in this browser, so we have not activated it. If somebody sent you the link, they were trying to pay from your account.",
		"该请求不是在本浏览器中发起的，因此本店未予激活。如果链接是他人发给您的，对方可能想用您的账户付款。",
	},
	"link-unfinished":      {"We are linking your account", "正在绑定账户"},
	"link-unfinished-text": {"The bank has not answered yet. This page tries again by itself.", "银行尚未响应，本页面会自动重试。"},
	"unlink-failed":        {"Your account may still be linked", "账户可能仍处于绑定状态"},
	"unlink-failed-text":   {"The bank has not confirmed our request. Try again, or revoke the link under My mandates at your bank.", "银行尚未确认本店的请求。请重试，或在银行的“我的代扣授权”中解除。"},
}
