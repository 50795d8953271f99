// Functions for all k6 scripts: reading the bank's description, creates, debits, one-time codes. $DATA_DIR must be an absolute path.
import crypto from 'k6/crypto';
import { SharedArray } from 'k6/data';
import exec from 'k6/execution';
import http from 'k6/http';
import { Counter } from 'k6/metrics';

const dir = __ENV.DATA_DIR;
const file = (path) => (path.startsWith('/') ? path : `${dir}/${path}`);

// Shared, because every virtual user runs this file. With many customers, a copy for each user would need too much memory.
const partners = new SharedArray('partners', () => {
  const { version, partner } = JSON.parse(open(`${dir}/demo.json`));
  if (version !== 1) throw new Error(`demo.json has version ${version}, this script reads 1`);
  return [partner];
});
export const customers = new SharedArray('customers', () => JSON.parse(open(`${dir}/demo.json`)).customers.filter((who) => !who.byProvider));
export const partner = partners[0];

const demoTerms = {
  instructedAmount: { currency: 'CNY', amount: '1.28' }, // little, since --totp-max bounds a customer's day
  creditorAccount: { iban: 'DE89370400440532013000' },
  creditorName: 'Shop',
  paymentsMax: Number.MAX_SAFE_INTEGER,
  mandates: [],
};
const readTerms = () => (__ENV.DRIVEN ? JSON.parse(open(`${dir}/drive.json`)) : demoTerms);
export const mandates = new SharedArray('mandates', () => readTerms().mandates);
const drive = new SharedArray('drive', () => [{ ...readTerms(), mandates: undefined }])[0];

export const tlsAuth = [{ cert: open(file(partner.cert)), key: open(file(partner.key)) }];
// The options with which k6 reaches the bank.
export const connection = { tlsAuth, hosts: { ...drive.connectTo } };

export const wasRefused = (answer) => answer.status === 429 || answer.status === 503;

const skipped = new Counter('payments_skipped');

// mayPay reports whether this iteration is among the payments that `netbank-lab drive` has announced, and counts it if not.
export function mayPay() {
  const announced = exec.scenario.iterationInTest < drive.paymentsMax;
  if (!announced) skipped.add(1);
  return announced;
}

function uuid() {
  const b = new Uint8Array(crypto.randomBytes(16));
  b[6] = (b[6] & 15) | 64;
  b[8] = (b[8] & 63) | 128;
  const hex = Array.from(b, (x) => x.toString(16).padStart(2, '0')).join('');
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

// post sends an order under a new key, and returns the answer.
function post(name, path, fields, headers) {
  const id = uuid();
  const order = { endToEndIdentification: id.slice(1), instructedAmount: drive.instructedAmount, ...fields };
  return http.post(partner.url + path, JSON.stringify(order), {
    headers: { 'Content-Type': 'application/json', 'Idempotency-Key': `k6-${id}`, 'X-Request-ID': id, ...headers },
    responseType: 'text', // also where a script throws bodies away
    tags: { name },
  });
}

// create creates a payment and returns the answer.
export function create() {
  const order = { creditorAccount: drive.creditorAccount, creditorName: drive.creditorName };
  return post('create', '/v1/payments/domestic-transfers', order, { 'TPP-Redirect-URI': partner.redirectURI });
}

// debit debits under a mandate and returns the answer.
export const debit = (mandate) => post('debit', `/v1/mandates/${mandate}/debits`);

// code returns the current one-time code for a base32 seed: RFC 6238 with HMAC-SHA-1, six digits, 30 s.
export function code(seed) {
  const key = new Uint8Array(Math.floor((seed.length * 5) / 8));
  let bits = 0;
  let held = 0;
  let n = 0;
  for (const letter of seed) {
    held = ((held << 5) | 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(letter)) & 0xfff;
    bits += 5;
    if (bits >= 8) {
      bits -= 8;
      key[n++] = (held >> bits) & 0xff;
    }
  }
  const counter = new DataView(new ArrayBuffer(8));
  counter.setUint32(4, Math.floor(Date.now() / 30000));
  const mac = new DataView(crypto.hmac('sha1', key.buffer, counter.buffer, 'binary'));
  const number = mac.getUint32(mac.getUint8(19) & 15) & 0x7fffffff;
  return String(number % 1000000).padStart(6, '0');
}
