// A whole payment, as with a browser: created by the shop over mutual TLS, the line, sign-in page, sign in, choose an account,
// one-time code, the queue, result. k6 handles the cookies. The script finds forms by their autocomplete tokens, like a password manager.
//
// RATE flows start each second for DURATION, whether or not earlier ones have ended, as long as one of VUS virtual users is free. Each
// waits THINK seconds on average before it sends a form. A customer can use only one code in 30 s. So flows fail if there are fewer
// customers than RATE x DURATION and the same customer pays again within 30 s.
//
// A customer waits for the bank for PATIENCE seconds in all, and keeps a virtual user meanwhile. Raise VUS if you expect a line.
import { sleep } from 'k6';
import exec from 'k6/execution';
import http from 'k6/http';
import { Counter, Trend } from 'k6/metrics';
import { code, connection, create, customers, mayPay, partner, wasRefused } from './k6-bank.js';

const rate = Number(__ENV.RATE || 10);
const think = Number(__ENV.THINK || 1);
const patience = Number(__ENV.PATIENCE || 300);
const vus = Number(__ENV.VUS || Math.ceil(rate * (4 * think + 2)));

export const options = {
  scenarios: {
    flow: {
      executor: 'constant-arrival-rate',
      rate,
      timeUnit: '1s',
      duration: __ENV.DURATION || '10s',
      preAllocatedVUs: vus,
      gracefulStop: `${patience + 10 * think + 30}s`,
    },
  },
  ...connection,
  summaryTrendStats: ['count', 'med', 'p(95)', 'p(99)', 'p(99.9)', 'max'],
};

// The possible ends of a flow. k6 can see that a page says "paid", but not whether the money moved exactly once.
const paid = new Counter('flows_paid');
const refused = new Counter('flows_refused');
const abandoned = new Counter('flows_abandoned');
const lost = new Counter('flows_lost');
const duration = new Trend('flow_work', true); // a flow without its think times and the line
const lineWait = new Trend('line_wait', true);
const queueWait = new Trend('queue_wait', true); // from the queue's first page to the outcome

const signIn = 'form:has(input[autocomplete=current-password])';
const choose = 'form:has(input[type=radio])';
const confirm = 'form:has(input[autocomplete=one-time-code])';

const has = (page, selector) => page.body && page.html().find(selector).size() > 0;
const hasForm = (page) => has(page, `${signIn}, ${choose}, ${confirm}`);
const inLine = (page) => page.url.includes('/wait?') || page.url.includes('&line=1');
const inQueue = (page) => page.url.includes('/result?') && has(page, 'form[action*="/cancel?"]');

// told reads the outcome from the link back to the merchant.
function told(page) {
  const link = page.html().find(`a[href^="${partner.redirectURI}"]`).attr('href') || '';
  if (!link.includes('paymentId=')) return '';
  const failure = /[?&]error=([a-z-]+)/.exec(link);
  return failure ? failure[1] : 'paid';
}

// reloadOf returns when and what a waiting page loads by itself, or null. The way back to the merchant is no such reload, and
// neither is that of a form, which only shows that the session has ended.
function reloadOf(page) {
  const header = /^(\d+); url=(\/(?!\/).*)$/.exec(page.headers.Refresh || '');
  if (!header || hasForm(page)) return null;
  return { afterMs: 1000 * Number(header[1]), url: /^https?:\/\/[^/]+/.exec(page.url)[0] + header[2] };
}

// wait follows the header Refresh as a browser does, until a page stays or the customer's patience ends. It returns the last page.
function wait(page, flow) {
  let reload = reloadOf(page);
  if (!reload) return page;
  const [lined, queued, began] = [inLine(page), inQueue(page), Date.now()];
  for (; reload && Date.now() - began + reload.afterMs <= flow.patienceMs; reload = reloadOf(page)) {
    sleep(reload.afterMs / 1000);
    page = http.get(reload.url, { tags: { name: lined ? 'line' : 'result' } });
  }
  const waitedMs = Date.now() - began;
  flow.patienceMs -= waitedMs;
  if (queued) queueWait.add(waitedMs);
  if (lined) {
    lineWait.add(waitedMs);
    flow.idleMs += waitedMs;
  }
  return page;
}

// endOf returns the counter for a flow that ends on this page.
function endOf(page) {
  if (reloadOf(page)) return abandoned;
  if (wasRefused(page) || page.url.includes('why=sign-in-busy')) return refused;
  if (page.status !== 200 || hasForm(page)) return lost;
  // Not completed: the turn would have come too late, or the queue asks to confirm again.
  return { paid, 'not-completed': refused }[told(page)] || lost;
}

// A run starts with a random customer, so that two runs within 30 s seldom use the same one.
export function setup() {
  return Math.floor(Math.random() * customers.length);
}

export default function (first) {
  if (!mayPay()) return;
  const who = customers[(first + exec.scenario.iterationInTest) % customers.length];
  const began = Date.now();
  const flow = { patienceMs: 1000 * patience, idleMs: 0 };
  const created = create();
  if (created.status !== 201) return (wasRefused(created) ? refused : lost).add(1);
  let page = wait(http.get(created.json('_links.scaRedirect.href'), { tags: { name: 'sign-in page' } }), flow);
  // Send the account even if the page has selected it: k6 recognises checked="checked" but not checked without a value.
  const steps = [
    ['sign in', signIn, () => ({ username: who.username, password: who.password })],
    ['choose account', choose, (form) => ({ account: form.find('input[type=radio]').first().attr('value') })],
    ['send code', confirm, () => ({ code: code(who.totp) })],
  ];
  for (const [name, formSelector, fields] of steps) {
    if (!has(page, formSelector)) return endOf(page).add(1);
    const thought = -Math.log(1 - Math.random()) * think;
    sleep(thought);
    flow.idleMs += 1000 * thought;
    page = wait(page.submitForm({ formSelector, fields: fields(page.html().find(formSelector)), params: { tags: { name } } }), flow);
  }
  duration.add(Date.now() - began - flow.idleMs);
  endOf(page).add(1);
}
