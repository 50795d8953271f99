#!/usr/bin/env python3
"""A partner of the demo bank, with the standard library alone: it takes a payment, refunds it, gets a mandate and debits.

Start the bank with `make run`, then: python3 docs/partner.py [AMOUNT [DATA_DIR]]. docs/partner-guide.md has amounts to try.
"""
import base64, datetime, hmac, http.client, http.server, json, pathlib, ssl, sys, threading, time, urllib.parse, uuid

amount = {"currency": "CNY", "amount": sys.argv[1] if len(sys.argv) > 1 else "12.50"}
data = pathlib.Path(sys.argv[2] if len(sys.argv) > 2 else "data/dev")
demo = json.loads((data / "demo.json").read_bytes())
me = demo["partner"]
tls = ssl.create_default_context(cafile=data / me["ca"])
tls.load_cert_chain(data / me["cert"], data / me["key"])
PAYEE = {"creditorAccount": {"iban": "DE89370400440532013000"}, "creditorName": "Python shop"}
ADDRESSES = {"TPP-Redirect-URI": "http://localhost:3000/return", "TPP-Notification-URI": me["notificationURI"]}
FINAL = ("ACSC", "RJCT", "CANC")
finals, arrived = {}, threading.Condition()  # the final webhook of each paymentId; a real partner keeps them in its database


def send(method, url, body=None, headers=()):
    u = urllib.parse.urlsplit(url)
    conn = http.client.HTTPSConnection(u.netloc, timeout=15, context=tls) if u.scheme == "https" else http.client.HTTPConnection(u.netloc, timeout=120)
    try:  # under load, keep connections open instead
        conn.request(method, u.path, body and json.dumps(body), {"Content-Type": "application/json", **dict(headers)})
        answer = conn.getresponse()
        return answer.status, int(answer.getheader("Retry-After", 1)), json.loads(answer.read() or "{}")
    finally:
        conn.close()


def bank(method, path, body=None, headers=()):
    """Calls the partner API. Every attempt has the same key, so nothing is charged twice. A real partner stores the key first."""
    headers = {"Idempotency-Key": str(uuid.uuid4()), **dict(headers)}
    for _ in range(4):
        try:
            status, wait, answer = send(method, me["url"] + path, body, headers)
        except (OSError, http.client.HTTPException) as error:
            status, wait, answer = None, 1, {"detail": error}
        unsure = status == 202 or answer.get("version") == 0  # the bank does not know yet whether the call took effect
        if not unsure and status not in (None, 408, 409, 429, 500, 503):
            return answer if status < 300 else sys.exit(f"{method} {path}: {status} {answer['code']}: {answer['detail']}")
        print(f"{method} {path}: {status or answer['detail']}; waiting {wait} s")
        time.sleep(wait)
    sys.exit(f"no result; repeat the call later with the key {headers['Idempotency-Key']}")


class Webhooks(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(min(abs(int(self.headers.get("Content-Length", 0))), 65536))
        id, stamp, signatures = (self.headers.get("webhook-" + name, "") for name in ("id", "timestamp", "signature"))
        mac = hmac.digest(base64.b64decode(me["webhookSecret"].removeprefix("whsec_")), f"{id}.{stamp}.".encode() + body, "sha256")
        signed = any(hmac.compare_digest(s.encode(), b"v1," + base64.b64encode(mac)) for s in signatures.split())
        genuine = signed and abs(time.time() - int(stamp)) <= 300
        if genuine and (event := json.loads(body)["data"]).get("transactionStatus") in FINAL:
            with arrived:  # a final status never changes, so repeats and late webhooks do no harm
                finals[event["paymentId"]] = event
                arrived.notify_all()
        self.send_response(204 if genuine else 401)
        self.end_headers()

    def log_message(self, *_):
        pass


def settled(what, payment):
    """Waits for the final status, and asks for it if no webhook comes. ACCP is not paid, and PDNG is not a failure."""
    id, source = payment["paymentId"], "answer"
    while payment["transactionStatus"] not in FINAL:
        print(f"{what}: {payment['transactionStatus']}")
        with arrived:
            event = arrived.wait_for(lambda: finals.get(id), timeout=30)
        payment, source = (event, "webhook") if event else (bank("GET", f"/v1/payments/domestic-transfers/{id}/status"), "status call")
    print(f"{what}: {payment['transactionStatus']} {payment.get('reason', '')}".strip(), f"(from the {source})")
    return payment["transactionStatus"] == "ACSC"


def customer(created):
    """A real partner redirects the browser to scaRedirect. Here the sandbox plays the customer. Returns the query of the way back."""
    status, _, answer = send("POST", demo["sandbox"]["url"] + "confirm", {"link": created["_links"]["scaRedirect"]["href"]})
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(answer["redirect"]).query)) if status == 200 else sys.exit(answer["detail"])


def require_room(channel):
    """Uses a channel unless it is full; busy is no reason to stay away. A real partner reads the feed once a second for all its customers."""
    if bank("GET", "/v1/capacity")["channels"][channel] == "full":
        sys.exit(f"the channel {channel} is full; offer the customer another way to pay")


hook = urllib.parse.urlsplit(me["notificationURI"])
threading.Thread(target=http.server.ThreadingHTTPServer((hook.hostname, hook.port), Webhooks).serve_forever, daemon=True).start()

book_by = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 2 * 3600))  # for as long as the goods can be kept
order = {"endToEndIdentification": "order-1", "instructedAmount": amount, "bookBy": book_by, **PAYEE}
require_room("bookLater")  # "redirect" for an order without bookBy
payment = bank("POST", "/v1/payments/domestic-transfers", order, ADDRESSES)
if customer(payment).get("error") == "pending":  # the browser's return proves nothing, so ask the bank
    payment |= bank("GET", payment["_links"]["status"]["href"])
if settled("payment", payment):
    settled("refund", bank("POST", f"/v1/payments/{payment['paymentId']}/refunds", {"instructedAmount": amount}))

limit = {"currency": "CNY", "amount": "500.00"}
terms = {"maximumIndividualAmount": limit, "periodicLimits": [{"period": "day", "alignment": "calendar", **limit}], "activation": "code",
         "validTo": str(datetime.date.today() + datetime.timedelta(days=365)), **PAYEE}
require_room("redirect")
mandate = bank("POST", "/v1/mandates", terms, ADDRESSES)
path, back = f"/v1/mandates/{mandate['mandateId']}", customer(mandate)
if back["paymentId"] != mandate["mandateId"] or "code" not in back:  # compare with the mandateId in the returning user's own session
    sys.exit("this user has not consented to this mandate")
print("mandate:", bank("POST", path + "/activation", {"code": back["code"]})["status"])
require_room("express")
settled("debit", bank("POST", path + "/debits", {"endToEndIdentification": "order-2", "instructedAmount": amount}))
bank("DELETE", path)
print("mandate:", bank("GET", path)["status"])
