package flow

import (
	"errors"
	"fmt"
	"html"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// How long a customer waits for a message, and how often the telephone is looked at.
const (
	messageWaitMax = 10 * time.Second
	messagePoll    = 10 * time.Millisecond
)

// Errors of Customer.Consent, Customer.AddPasskey and Customer.Revoke.
var (
	ErrNoFactor   = errors.New("flow: the bank offers no way to confirm that the customer has; set Customer.Inbox, or call AddPasskey")
	ErrNoMessage  = errors.New("flow: no message with a code came")
	ErrNotRevoked = errors.New("flow: the bank has not confirmed the revocation")
)

// Inbox returns the texts of the latest messages to a telephone number, newest first.
type Inbox func(phone string) ([]string, error)

// PasskeyDevice makes passkeys and signs with them. Both methods take and return the JSON of WebAuthn.
// *passkeytest.Authenticator implements it.
type PasskeyDevice interface {
	Create(options string) (string, error)
	Get(options string) (string, error)
}

// Consent follows a mandate's link and consents, with the customer's passkey if there is one, and otherwise with a code
// from Inbox. ToldSettled means that this session has consented. Like Pay, it signs in, waits in the line, and may be called
// again after any error. The bank sends a customer at most ten codes in an hour that are not entered.
func (c *Customer) Consent(link string) (Told, error) {
	c.ActivationCode = ""
	page, err := c.Open(link)
	signIns, tries := 0, 0
	for steps := 0; err == nil && steps < stepsMax; steps++ {
		if f := page.Asks("current-password"); f != nil {
			if signIns++; signIns > 2 {
				return ToldRefused, refusedSignIn(page)
			}
			page, err = c.signIn(page, f)
		} else if f := page.Offers(); f != nil {
			page, err = c.chooseAccount(page, f)
		} else if page.inLine() {
			page, err = c.stand(page)
		} else if strings.HasSuffix(pathOf(page.URL), "/code") {
			if tries++; tries > codesMax {
				return ToldRefused, fmt.Errorf("%w: %d were not taken: %s", ErrNoCode, codesMax, page.why())
			}
			page, err = c.prove(page)
		} else if told := c.told(page); told != ToldProcessing {
			return told, nil
		} else {
			page, err = c.Open(page.URL)
		}
	}
	if errors.Is(err, ErrNoFactor) || errors.Is(err, ErrNoMessage) {
		return ToldRefused, err
	}
	if err == nil {
		err = fmt.Errorf("%w: %d pages", ErrLost, stepsMax)
	}
	return ToldOther, err
}

// chooseAccount sends the form with the accounts. If its button sends a code, it also enters that.
func (c *Customer) chooseAccount(page *Page, f *Form) (*Page, error) {
	f.choose()
	button := f.typed("submit")
	if button == nil || button.Name != "send" || c.Inbox == nil {
		return c.Submit(page, f)
	}
	f.Fields = append(f.Fields, Field{Name: button.Name, Value: button.Value})
	return c.withMessage(page, f)
}

var passkeyOptions = regexp.MustCompile(`data-options="([^"]*)"`)

// withPasskey sends the page's form with what the device answers to the page's options.
func (c *Customer) withPasskey(page *Page, answer func(options string) (string, error)) (*Page, error) {
	f, err := page.SignedBy(answer)
	if err != nil {
		return nil, err
	}
	return c.Submit(page, f)
}

// SignedBy returns the page's form for a passkey, filled in with what a device answers to the page's options.
func (p *Page) SignedBy(answer func(options string) (string, error)) (*Form, error) {
	options := passkeyOptions.FindSubmatch(p.Body)
	for i := range p.Forms {
		f := &p.Forms[i]
		if at := slices.IndexFunc(f.Fields, func(k Field) bool { return k.Name == "credential" }); at >= 0 && options != nil {
			var err error
			if f.Fields[at].Value, err = answer(html.UnescapeString(string(options[1]))); err != nil {
				return nil, fmt.Errorf("flow: passkey: %w", err)
			}
			return f, nil
		}
	}
	return nil, fmt.Errorf("%w: %s asks for no passkey", ErrLost, pathOf(p.URL))
}

// prove answers the page that asks for a second factor.
func (c *Customer) prove(page *Page) (*Page, error) {
	if passkeyOptions.Match(page.Body) {
		if c.Passkey != nil {
			return c.withPasskey(page, c.Passkey.Get)
		}
		var err error
		if page, err = c.Open(page.URL + "&f=message"); err != nil {
			return nil, err
		}
	}
	if send := page.posts("/message"); send != nil && c.Inbox != nil {
		return c.withMessage(page, send)
	} else if f := page.Asks("one-time-code"); f != nil && send == nil {
		return c.confirm(page, f, false)
	}
	return nil, ErrNoFactor
}

var sentCode = regexp.MustCompile(`^[0-9]{6}\b`)

// codeRequest is a customer's last request for a code by message.
type codeRequest struct {
	subject string   // the path of the payment or mandate
	before  []string // what the inbox held
}

// codeIn returns the newest code that has come since the request, or "". A code that is sent again may have the same text.
func (r codeRequest) codeIn(texts []string) string {
	for _, text := range texts {
		if code := sentCode.FindString(text); code != "" && count(texts, text) > count(r.before, text) {
			return code
		}
	}
	return ""
}

func count(texts []string, text string) int {
	return len(slices.DeleteFunc(slices.Clone(texts), func(other string) bool { return other != text }))
}

// withMessage asks for a code, waits for the message, and enters the code. A customer who comes back to the field, and has
// the message by now, does not ask again.
func (c *Customer) withMessage(page *Page, send *Form) (*Page, error) {
	before, err := c.Inbox(c.who.Phone)
	if err != nil {
		return nil, err
	}
	subject := path.Dir(pathOf(send.Action))
	f := page.Asks("one-time-code")
	cameBack := f != nil && page.why() == "" && c.asked.subject == subject
	if code := c.asked.codeIn(before); cameBack && code != "" {
		f.field("one-time-code").Value = code
		return c.Submit(page, f)
	}
	c.asked = codeRequest{subject, before}
	if page, err = c.Submit(page, send); err != nil {
		return nil, err
	}
	f = page.Asks("one-time-code")
	if f == nil || page.why() != "" {
		return page, nil // none was sent, and the page says why
	}
	for waited := time.Duration(0); waited < messageWaitMax; waited += messagePoll {
		texts, err := c.Inbox(c.who.Phone)
		if err != nil {
			return nil, err
		}
		if code := c.asked.codeIn(texts); code != "" {
			f.field("one-time-code").Value = code
			return c.Submit(page, f)
		}
		time.Sleep(messagePoll)
	}
	return nil, fmt.Errorf("%w within %v", ErrNoMessage, messageWaitMax)
}

// posts returns the form whose path ends with the suffix, or nil.
func (p *Page) posts(suffix string) *Form {
	for i := range p.Forms {
		if strings.HasSuffix(pathOf(p.Forms[i].Action), suffix) {
			return &p.Forms[i]
		}
	}
	return nil
}

// openSignedIn opens a page of the customer's account. If necessary, it waits in the line and signs in first.
func (c *Customer) openSignedIn(path string) (*Page, error) {
	address := c.site.base.JoinPath(path).String()
	page, err := c.Open(address)
	if err == nil && page.inLine() {
		page, err = c.stand(page)
	}
	if err != nil {
		return nil, err
	}
	if f := page.Asks("current-password"); f != nil {
		if page, err = c.signIn(page, f); err != nil {
			return nil, err
		}
		if page.Asks("current-password") != nil {
			return nil, refusedSignIn(page)
		}
		return c.Open(address)
	}
	return page, nil
}

// AddPasskey makes a passkey on the device, confirms it with the best factor that the customer has, and sets
// c.Passkey. The bank must be reached under a host name, such as localhost.
func (c *Customer) AddPasskey(device PasskeyDevice) error {
	page, err := c.openSignedIn("factors/new")
	if err == nil {
		page, err = c.withPasskey(page, device.Create)
	}
	if err == nil {
		page, err = c.prove(page)
	}
	if err != nil {
		return err
	}
	if !strings.HasSuffix(page.URL, "done=added") {
		return fmt.Errorf("%w: the passkey was not added: %s %s", ErrLost, c.Last, page.why())
	}
	c.Passkey = device
	return nil
}

// Revoke revokes a mandate under My mandates, and signs in first if necessary. nil means that the bank has said that the
// mandate has ended, now or earlier. After an error it may be in force or not; call Revoke again.
func (c *Customer) Revoke(mandateID string) error {
	path := "/mandates/" + mandateID
	page, err := c.openSignedIn(path)
	if err != nil {
		return err
	}
	if f := page.posts(path); f != nil {
		if page, err = c.Submit(page, f); err != nil {
			return err
		}
	}
	if page.Status != fasthttp.StatusOK || !strings.HasSuffix(pathOf(page.URL), path) || page.posts(path) != nil {
		return fmt.Errorf("%w: %s %s", ErrNotRevoked, c.Last, page.why())
	}
	return nil
}
