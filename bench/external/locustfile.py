"""Debits and whole payments for Locust, at the bank of a folder that `netbank-lab drive` has written. See docs/load-testing.md.

    locust -f locustfile.py --folder load --headless --users 10 --run-time 1m Payment    # or Debit

Locust's report has one "request" for each payment, which fails unless the payment was paid. Single pages are not reported.
"""

import base64
import csv
import hmac
import html
import json
import queue
import random
import re
import time
import uuid
from pathlib import Path
from urllib.parse import urljoin

import gevent
import locust
import requests
import urllib3

PATIENCE = 900  # seconds for a whole payment
TIMEOUT = 45  # seconds for one request
CODE_STEP = 30  # seconds in which a customer has one code
WAITING = {"line", "queued", "processing", "doubt", "busy", "unavailable", "hasty"}


class Unpaid(Exception):
    """Names the step at which a payment ended, and why."""


class Bank:
    """What the folder says, and what all users share."""

    def __init__(self, folder):
        self.folder = folder
        self.partner = json.loads((folder / "demo.json").read_bytes())["partner"]
        self.terms = json.loads((folder / "drive.json").read_bytes())
        self.payments_left = self.terms["paymentsMax"]
        self.customers = queue.Queue()  # those who are not paying, the longest idle first
        with open(folder / "customers.csv", newline="") as file:
            for customer in sorted(csv.DictReader(file), key=lambda _: random.random()):
                self.customers.put({**customer, "next_code_at": 0})

    def session(self):
        session = requests.Session()
        session.trust_env = False  # the environment may name a proxy, or other authorities
        session.verify = str(self.folder / "ca.pem")
        return session


@locust.events.init_command_line_parser.add_listener
def add_options(parser):
    parser.add_argument("--folder", default="load", help="Folder that netbank-lab drive has written")
    parser.set_defaults(stop_timeout=str(CODE_STEP + PATIENCE))  # payments under way are finished


@locust.events.init.add_listener
def check_options(environment, **_):
    if not isinstance(environment.runner, locust.runners.LocalRunner):
        raise SystemExit("several processes would share customers, and exceed paymentsMax; run one")
    read_folder(environment)  # Locust would go on after an error at the start of a test


@locust.events.test_start.add_listener
def read_folder(environment, **_):
    global bank
    try:
        bank = Bank(Path(environment.parsed_options.folder))
    except OSError as error:
        raise SystemExit(f"{error}; give --folder the folder of a running `netbank-lab drive --out`")


def connect_to_entrance(address, *args, connect=urllib3.util.connection.create_connection, **kwargs):
    """Like curl's --connect-to: the Host header and the check of the certificate keep the URL's name."""
    host, port = address
    named = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    host, _, port = bank.terms["connectTo"].get(named, named).rpartition(":")
    return connect((host, int(port)), *args, **kwargs)


urllib3.util.connection.create_connection = connect_to_entrance


def use_code(customer):
    """Returns the customer's one-time code (RFC 6238), and notes when there will be another."""
    step = int(time.time() // CODE_STEP)
    customer["next_code_at"] = (step + 1) * CODE_STEP
    mac = hmac.digest(base64.b32decode(customer["totp"]), step.to_bytes(8, "big"), "sha1")
    offset = mac[-1] & 15
    number = int.from_bytes(mac[offset : offset + 4], "big") & 0x7FFFFFFF
    return f"{number % 1_000_000:06}"


def await_code(customer):
    time.sleep(max(0, customer["next_code_at"] - time.time()))


def form_with(page, field):
    """Returns the address and the preset fields of the page's form that has a field."""
    form = next(form for form in re.findall(r"<form.*?</form>", page.text, re.S) if f'name="{field}"' in form)
    action = html.unescape(re.search(r'action="(.*?)"', form)[1])
    return urljoin(page.url, action), dict(re.findall(r'name="(csrf|account)" value="(.*?)"', form))


class Shop(locust.User):
    """Calls the partner API, and reports each payment."""

    abstract = True

    def on_start(self):
        self.api = bank.session()
        self.api.cert = (str(bank.folder / bank.partner["cert"]), str(bank.folder / bank.partner["key"]))

    def reserve_payment(self):
        """Keeps to paymentsMax, and ends the run with the last payment."""
        if bank.payments_left == 0:
            raise locust.exception.StopUser()
        bank.payments_left -= 1
        if bank.payments_left == 0:
            runner = self.environment.runner
            gevent.spawn(runner.quit if self.environment.parsed_options.headless else runner.stop)

    def measure(self, pay):
        self.began = time.monotonic()
        failure = None
        try:
            pay()
        except Exception as error:
            failure = error
        elapsed_ms = 1000 * (time.monotonic() - self.began)
        locust.events.request.fire(request_type="PAY", name=type(self).__name__, response_time=elapsed_ms, response_length=0, exception=failure)

    def pause(self, step, seconds):
        if time.monotonic() + seconds > self.began + PATIENCE:
            raise Unpaid(f"{step}; why=patience")
        time.sleep(seconds)

    def order(self, step, path, fields, headers):
        key = uuid.uuid4().hex
        order = {"endToEndIdentification": key, "instructedAmount": bank.terms["instructedAmount"], **fields}
        return self.call(step, "POST", path, json=order, headers={"Idempotency-Key": key, **headers})

    def call(self, step, method, path, **request):
        """Returns the answer. Once money may have moved, a refusal settles nothing, and the call is repeated."""
        may_have_paid = method == "GET"
        while True:
            try:
                answer = self.api.request(method, urljoin(bank.partner["url"], path), timeout=TIMEOUT, **request)
            except requests.RequestException as error:
                never_sent = isinstance(error.args[0], urllib3.exceptions.MaxRetryError)
                if never_sent and not may_have_paid:
                    raise Unpaid(f"{step}; why={type(error.args[0].reason).__name__}")
            else:
                if answer.ok:
                    return answer.json()
                repeated = (408, 409, 429, 500, 503) if may_have_paid else (408, 409, 500)
                if answer.status_code not in repeated:
                    problem = answer.json()
                    raise Unpaid(f"{step}; why={problem.get('reason', problem['code'])}")
            may_have_paid = True
            self.pause(step, 1)

    def await_outcome(self, payment, link):
        while payment["transactionStatus"] in ("ACSP", "PDNG"):
            self.pause("doubt", 1)
            payment = self.call("status", "GET", link)
        return payment


class Debit(Shop):
    """One call under a mandate."""

    @locust.task
    def debit(self):
        self.reserve_payment()
        self.measure(self.pay)

    def pay(self):
        debit = self.order("debit", f"/v1/mandates/{random.choice(bank.terms['mandates'])}/debits", {}, {})
        debit = self.await_outcome(debit, debit["_links"]["status"]["href"])
        if debit["transactionStatus"] != "ACSC":
            raise Unpaid(f"rejected; why={debit.get('reason')}")


class Payment(Shop):
    """The shop creates a payment, and a customer with a new browser pays it on the bank's pages."""

    @locust.task
    def payment(self):
        self.reserve_payment()
        self.customer = bank.customers.get()
        await_code(self.customer)
        with bank.session() as self.browser:
            self.measure(self.pay)
        bank.customers.put(self.customer)

    def pay(self):
        creditor = {name: bank.terms[name] for name in ("creditorAccount", "creditorName")}
        links = self.order("create", "/v1/payments/domestic-transfers", creditor, {"TPP-Redirect-URI": bank.partner["redirectURI"]})["_links"]
        if "scaRedirect" not in links:
            raise Unpaid("create; why=PDNG")
        try:
            self.visit(links["scaRedirect"]["href"])
        except Unpaid:
            status = links["status"]["href"]  # the money may have moved although a page failed
            if self.await_outcome(self.call("status", "GET", status), status)["transactionStatus"] != "ACSC":
                raise

    def visit(self, link):
        """Does what each page asks for, until one says that the payment is settled."""
        page = self.load("open", link)
        while (name := page.headers.get("Netbank-Page", f"unnamed; why={page.status_code}")) != "settled":
            step = name.partition(";")[0]
            refresh = re.fullmatch(r"(\d+)(?:; url=(/(?!/).*))?", page.headers.get("Refresh", ""))  # only to the bank's own pages
            reloads = refresh and not refresh[2]  # a balancer's page names no address
            leads_on = refresh and step in WAITING
            if reloads or leads_on:
                self.pause(step, int(refresh[1]))
                page = self.load(step, urljoin(page.url, refresh[2] or ""))
            elif name == "sign-in":
                page = self.submit(step, page, "password", username=self.customer["username"], password=self.customer["password"])
            elif name == "confirm":
                page = self.submit(step, page, "account")
            elif name in ("code", "code; why=code-used"):  # an earlier run may have used it
                await_code(self.customer)
                page = self.submit(step, page, "code", code=use_code(self.customer))
            else:
                raise Unpaid(name)

    def submit(self, step, page, field, **typed):
        self.pause(step, 0)  # the customer's time to read and type
        action, preset = form_with(page, field)
        return self.load(step, action, {**preset, **typed})

    def load(self, step, url, form=None):
        try:
            return self.browser.request("POST" if form else "GET", url, data=form, timeout=TIMEOUT)
        except requests.RequestException as error:
            raise Unpaid(f"{step}; why={type(error).__name__}")
