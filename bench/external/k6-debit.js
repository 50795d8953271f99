// Debits the test customers' mandates over mutual TLS, at RATE per second for DURATION, as long as one of VUS virtual users is free.
// Each debit is sent once, so that a refusal shows as one.
import exec from 'k6/execution';
import { Counter } from 'k6/metrics';
import { connection, debit, mandates, mayPay, wasRefused } from './k6-bank.js';

if (mandates.length === 0) throw new Error('debits need mandates; run: netbank-lab drive FOLDER -- k6.sh k6-debit.js');

export const options = {
  scenarios: {
    debit: {
      executor: 'constant-arrival-rate',
      rate: Number(__ENV.RATE || 10),
      timeUnit: '1s',
      duration: __ENV.DURATION || '10s',
      preAllocatedVUs: Number(__ENV.VUS || 64),
    },
  },
  ...connection,
  summaryTrendStats: ['med', 'p(95)', 'p(99)', 'p(99.9)', 'max'],
};

const ended = { ACSC: new Counter('debits_settled'), RJCT: new Counter('debits_rejected') };
const pending = new Counter('debits_pending');
const refused = new Counter('debits_refused');
const lost = new Counter('debits_lost');

export default function () {
  if (!mayPay()) return;
  const answer = debit(mandates[exec.scenario.iterationInTest % mandates.length]);
  if (answer.status !== 201) return (wasRefused(answer) ? refused : lost).add(1);
  (ended[answer.json('transactionStatus')] || pending).add(1);
}
