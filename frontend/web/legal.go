package web

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"golang.org/x/text/width"
)

// Legal is what the law wants at the foot of every page. Each part may be empty.
type Legal struct{ privacy, icp string }

// icpRegister is the ministry's register, to which an ICP number has to link.
const icpRegister = "https://beian.miit.gov.cn/"

// icpForm matches the numbers of filings (备) and of licences (证), with the province in front.
var icpForm = regexp.MustCompile(`^\p{Han}(ICP[备证]|B[12]-)[0-9A-Z-]{4,16}号?(-[0-9]{1,4}[A-Z]?)?$`)

// CheckAddress returns an error unless the pages may link to an address that the bank has given.
func CheckAddress(address string) error {
	if u, err := url.Parse(address); err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || len(address) > 500 {
		return fmt.Errorf("%.80q is not an https address of at most 500 bytes; write one such as https://www.bank.example/legal", address)
	}
	return nil
}

// SetPrivacy sets the address of the bank's privacy policy.
func (l *Legal) SetPrivacy(address string) error {
	if err := CheckAddress(address); address != "" && err != nil {
		return err
	}
	l.privacy = address
	return nil
}

// SetICP sets the number of the site's ICP filing.
func (l *Legal) SetICP(text string) error {
	number := strings.ToUpper(strings.Join(strings.Fields(width.Narrow.String(text)), ""))
	if number != "" && !icpForm.MatchString(number) {
		return fmt.Errorf("%.60q is not an ICP number; write it as the ministry's register does, such as 京ICP备12345678号-1", text)
	}
	l.icp = number
	return nil
}
