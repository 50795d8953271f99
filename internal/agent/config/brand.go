package config

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"netbank/frontend/web"
	"netbank/internal/configfile"
)

// BankNameMax is the length of the bank's name, in characters. It is part of every message.
const BankNameMax = 100

// Branding has the flags that make pages and messages the bank's own, besides --bank-name.
type Branding struct {
	BankNameZH  string `name:"bank-name-zh" help:"Name of the bank in Chinese. Default: --bank-name." placeholder:"NAME"`
	BankLogo    string `help:"Logo on the customer pages: a PNG, JPEG or SVG file of at most 256 KiB. It is shown 32 pixels high, beside the name. Default: a plain symbol." type:"path"`
	BankColour  string `aliases:"bank-color" help:"Colour of the customer pages, such as \"#c7000b\". Links and buttons get the nearest shade that is easy to read, in light and in dark mode. Default: dark blue."`
	BankHotline string `help:"Telephone number on the customer pages and in the messages that ask customers to call, such as 95588. Default: the pages refer to the back of the card." placeholder:"NUMBER"`

	BankPrivacyURL   string `name:"bank-privacy-url" help:"Address of the privacy policy, linked at the foot of the customer pages." placeholder:"URL"`
	BankICP          string `name:"bank-icp" help:"Number of the site's ICP filing, such as 京ICP备12345678号-1. It stands at the foot of the customer pages, and links to the ministry's register." placeholder:"NUMBER"`
	BankWords        string `help:"File (YAML) with the bank's own words in both languages: links at the foot of the customer pages, a link to the agreement on mandates, and a sentence on the waiting page." type:"path"`
	MessageSignature string `help:"Where 【the bank's name】 stands in Chinese text messages: front, end, or none if the provider adds it. Default: end." placeholder:"PLACE"`
}

// Brand reads the logo and the words, and returns all that is wrong with the bank's names and Branding.
func (c *Config) Brand() (b web.Brand, err error) {
	var wrong []error
	refuse := func(flag string, err error) { wrong = append(wrong, FlagError(flag, err)) }
	b.ChineseName = c.BankNameZH
	refuse("--bank-name", checkBankName(c.BankName))
	refuse("--bank-name-zh", checkBankName(c.BankNameZH))
	b.Logo, err = readLogo(c.BankLogo)
	refuse("--bank-logo", err)
	b.Colour, err = web.ParseColour(c.BankColour)
	refuse("--bank-colour", err)
	b.Hotline, err = web.ParseHotline(c.BankHotline)
	refuse("--bank-hotline", err)
	refuse("--bank-privacy-url", b.Legal.SetPrivacy(c.BankPrivacyURL))
	refuse("--bank-icp", b.Legal.SetICP(c.BankICP))
	b.Words, err = configfile.ReadWords(c.BankWords)
	refuse("--bank-words", err)
	switch b.Signature = web.Signature(c.MessageSignature); b.Signature {
	case "", web.SignatureFront, web.SignatureEnd, web.SignatureNone:
	default:
		refuse("--message-signature", fmt.Errorf("%.40q is no place; write front, end or none", c.MessageSignature))
	}
	return b, errors.Join(wrong...)
}

// MessageTemplates returns the templates of the text messages that a node with this configuration sends.
func (c *Config) MessageTemplates(languages []web.Locale) (all []web.Template, _ error) {
	brand, err := c.Brand()
	if err != nil {
		return nil, err
	}
	site, err := web.New(brand)
	if err != nil {
		return nil, err
	}
	for _, l := range languages {
		all = append(all, site.Templates(l, brand.Name(l, c.BankName))...)
	}
	return all, nil
}

func checkBankName(name string) error {
	if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) || utf8.RuneCountInString(name) > BankNameMax {
		return fmt.Errorf("%.120q is not one line of at most %d characters in UTF-8; write the name by which customers know the bank", name, BankNameMax)
	}
	return nil
}

func readLogo(path string) (web.Logo, error) {
	if path == "" {
		return web.Logo{}, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return web.Logo{}, err
	}
	defer f.Close()
	logo, err := web.ReadLogo(f)
	if err != nil {
		return logo, fmt.Errorf("%s: %w", path, err)
	}
	return logo, nil
}
