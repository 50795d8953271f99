package conformance

import "time"

// The creditor's account may be in use by others, at another bank, or paid later from a clearing account. So its balance
// neither fails nor stops a check.

const compareCreditor = "If nothing else has used --creditor-account, the core loses money: compare its bookings with the references below."

func (c *checker) openCreditor() {
	c.creditor.useless = c.accounts[c.Account].useless
	c.readCreditor()
	c.creditor.opening = c.creditor.balance
}

// readCreditor returns what the creditor has gained since the opening balance. After one failure it asks no more.
func (c *checker) readCreditor() (gain int64, ok bool) {
	if c.creditor.useless != "" {
		return 0, false
	}
	unanswered := c.unanswered
	minor, r := c.readBalance(c.CreditorAccount)
	c.unanswered = unanswered // a core may ignore requests about accounts that it does not keep
	if r.Err != nil {
		c.creditor.useless = "its balance cannot be read: " + c.describe(r)
		return 0, false
	}
	c.creditor.balance = minor
	return minor - c.creditor.opening, true
}

// creditorAmount reads the creditor's balance while the debit p stands.
func (c *checker) creditorAmount(p *payment) {
	switch gain, ok := c.readCreditor(); {
	case !ok:
		c.judge(creditorAmount, NotTested, reply{}, c.creditor.useless, advice{})
	case gain == 0:
		c.judge(creditorAmount, NotTested, reply{}, "its balance did not change; the core may pay into a clearing account", advice{})
	case gain == p.Minor:
		c.judge(creditorAmount, Holds, reply{}, c.moved(-gain), advice{})
	default:
		c.judge(creditorAmount, Warning, reply{}, c.moved(-gain)+" for a debit of "+c.Show(p.Minor), advice{remedy: compareCreditor})
	}
}

func (c *checker) finalCreditorBalance() {
	if c.report.Payee == "" {
		return
	}
	gain, ok := c.readCreditor()
	// The last reversal may reach this account later than the debited one.
	for until := time.Now().Add(c.Limit); gain != 0 && time.Now().Before(until); {
		time.Sleep(pollEvery)
		gain, ok = c.readCreditor()
	}
	switch {
	case !ok:
		c.judge(creditorBalance, NotTested, reply{}, c.creditor.useless, advice{})
	case gain != 0:
		c.judge(creditorBalance, Warning, reply{}, c.moved(-gain)+" in all", advice{remedy: compareCreditor})
	case c.report.Finding(creditorAmount).Verdict == NotTested:
		c.judge(creditorBalance, NotTested, reply{}, "no debit was seen to reach it", advice{})
	default:
		c.judge(creditorBalance, Holds, reply{}, c.moved(0), advice{})
	}
}
