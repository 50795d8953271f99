package lab

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"netbank/bench/demo"
	"netbank/frontend/ops"
)

// Password is the password of every demo customer. All have the same one, so that it is hashed only once.
const Password = "lotus-river-42"

// CustomersMax is how many demo customers can be seeded.
const CustomersMax = 1_000_000

// balanceMinor is the first balance of every demo account: 100,000.00.
const balanceMinor = 10_000_000

// professionalEvery is how many demo customers there are for each with the professional edition, if the bank has both.
const professionalEvery = 5

// Person is a demo customer.
type Person struct {
	demo.Identity
	Customer ops.Customer
}

// names has the user name, the name and the reserved message of the first demo customers.
var names = [...][3]string{{"wang", "王小雨", "清风明月，平安喜乐"}, {"smith", "Alex Smith", "The lighthouse keeper waves at noon"}}

// numberOf returns the number of the demo customer with a user name.
func numberOf(username string) (uint64, bool) {
	for i := range names {
		if names[i][0] == username {
			return uint64(i + 1), true
		}
	}
	number, err := strconv.Atoi(strings.TrimPrefix(username, "customer"))
	return uint64(number), err == nil && number > 0 && person(number, "").Username == username
}

// person returns the demo customer with a number, counted from 1. It is always the same, so no list has to be saved.
func person(number int, passwordHash string) Person {
	username, name, message, locale := fmt.Sprintf("customer%06d", number), fmt.Sprintf("客户 %d", number), fmt.Sprintf("预留信息 %d", number), "zh-CN"
	if number <= len(names) {
		username, name, message = names[number-1][0], names[number-1][1], names[number-1][2]
	}
	if number == 2 {
		locale = "en"
	}
	seed := base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(demoSeed(number))
	p := Person{Identity: demo.Identity{Username: username, Password: Password, TOTP: seed, Phone: fmt.Sprintf("+861380%07d", number)}}
	p.Customer = ops.Customer{
		ID: uint64(number), Username: username, PasswordHash: passwordHash, TOTP: seed, Phone: p.Phone, Name: name, ReservedMessage: message, Locale: locale, Tier: 1,
	}
	accounts := []ops.Account{{Number: fmt.Sprintf("6222%015d", number), Currency: "CNY", Label: "储蓄账户"}}
	if number <= len(names) {
		accounts = append(accounts, ops.Account{Number: fmt.Sprintf("6226%015d", number+7000), Currency: "CNY", Label: "工资账户"})
	}
	if number == 2 {
		accounts[0].Label, accounts[1].Label = "Savings", "Salary"
	}
	p.Customer.Accounts = accounts
	for _, a := range accounts {
		p.Accounts = append(p.Accounts, a.Number)
	}
	return p
}

// customer returns the demo customer with a number as this bank has it.
func (d *Dev) customer(number int, passwordHash string) Person {
	p := person(number, passwordHash)
	if d.Tiers && number%professionalEvery == 0 {
		p.Professional, p.Customer.Tier = true, 0
	}
	keepsPassword := number >= 2 && number <= 2+d.KeepPasswords
	if d.HasProvider() && !keepsPassword {
		p.ByProvider = true
		p.Customer.SignIn = SignInProvider
		p.Customer.PasswordHash = ""
	}
	return p
}

// demoSeed returns a TOTP seed of 20 bytes. It is not a secret: demo.json contains it.
func demoSeed(number int) []byte {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64([]byte("netbank demo customer "), uint64(number)))
	return sum[:20]
}
