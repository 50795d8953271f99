package customer

import (
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// HeaderBytes is the size of the largest request line and header together: 32 KiB, which browsers fill with the cookies of the
// bank's other sites, and room for what balancers add.
const HeaderBytes = 36 << 10

// cookieName is a part of the name of each cookie of these pages.
const cookieName = "netbank"

// Limits returns the limits of a listener for the pages. Those that do not concern headers stay as given.
func Limits(l edge.Limits) edge.Limits {
	l.HeaderBytes, l.OwnCookies = HeaderBytes, cookieName
	return l
}

// inBothLanguages adds the other language to a page. It is for requests whose header could not be read: the customer's choice
// is in a cookie, and the link to the other language would be refused too.
func (c *Pages) inBothLanguages(q *request, view *web.Message, title, text string) {
	site, other := c.siteOf(q), web.Chinese
	if q.locale == other {
		other = web.English
	}
	view.Translation = &web.Translation{Lang: other, Heading: site.Text(other, title), Text: site.Text(other, text)}
	if view.Primary != nil && q.link != "" {
		view.Primary.Text += " · " + site.Text(other, "back-to-merchant")
	}
}
