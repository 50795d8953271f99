//go:build compat

package compat

import (
	"fmt"
	"time"
	"uuid"
)

// accept has a customer confirm a payment with a bookBy, which stays in the backlog while another payment has the only seat.
func (r *recording) accept(username string) {
	r.t.Helper()
	order := r.order(time.Hour)
	order.BookBy = time.Now().Add(3 * time.Hour)
	created, err := r.partner.Create(order, uuid.New().String())
	check(r.t, err)
	c := r.customer(r.t, username)
	go func() { _, _ = c.Pay(created.Link, false) }()
	eventually(r.t, func() error {
		s, err := r.partner.Status(created.PaymentID)
		if err == nil && s.Status != "ACCP" {
			err = fmt.Errorf("payment %s is %s", created.PaymentID, s.Status)
		}
		return err
	})
}

func (r *recording) publishNotice(english string) {
	r.t.Helper()
	r.act("notice", "publish", "--en", english, "--zh", "我们正在排除故障。", "--for", "12h")
	r.index.Operator = append(r.index.Operator, "notice")
}
