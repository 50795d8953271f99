package commands

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"sync"
	"sync/atomic"
)

// consoleLanguageCookie is the only cookie that nodes get. One of a session could change who the operator is.
const consoleLanguageCookie = "netbank-console-language"

const (
	consoleUnanswered = `No node has answered. Reload the page. If you were confirming a change, it may have been made: look at Events first.
没有节点应答，请刷新页面。如果您刚才在确认变更，该变更可能已经生效，请先查看操作记录。`
	consoleOnlyPages = `'netbank console' serves only the console's pages, with the token in its --operator-token-file. To use another token, run it again.
该命令仅提供控制台页面，并使用 --operator-token-file 中的令牌。如需使用其他令牌，请重新运行该命令。`
)

// consoleProxy passes requests for the console's pages to a node, with the operator's credentials.
func consoleProxy(o *operator) http.Handler {
	mux := http.NewServeMux()
	refuse := func(w http.ResponseWriter, _ *http.Request) { http.Error(w, consoleOnlyPages, http.StatusForbidden) }
	mux.HandleFunc("/api/", refuse) // it has backups and new tokens, which no page needs
	mux.HandleFunc("/sign-in", refuse)
	mux.Handle("/", &httputil.ReverseProxy{
		Transport: &consoleTransport{operator: o},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.Header = http.Header{}
			for _, name := range []string{"Accept", "Accept-Language", "Content-Type"} {
				r.Out.Header[name] = r.In.Header[name]
			}
			if language, err := r.In.Cookie(consoleLanguageCookie); err == nil {
				r.Out.AddCookie(language)
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, fmt.Sprintf("%s\n\n%v", consoleUnanswered, err), http.StatusBadGateway)
		},
		ErrorLog: log.New(io.Discard, "", 0), // a page says itself that its updates have stopped
	})
	return mux
}

// consoleTransport keeps to one node while that answers, because only the node that has shown a form accepts it.
type consoleTransport struct {
	operator *operator
	choosing sync.Mutex // guards operator.chosen
	last     atomic.Pointer[endpoint]
}

func (c *consoleTransport) node(ctx context.Context) (endpoint, error) {
	probing, cancel := context.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	if last := c.last.Load(); last != nil && last.probe(probing) == nil {
		return *last, nil
	}
	c.choosing.Lock()
	defer c.choosing.Unlock()
	node, err := c.operator.choose(ctx)
	if err == nil {
		node.client.Transport.(*http.Transport).ResponseHeaderTimeout = changeTimeout
		c.last.Store(&node)
	}
	return node, err
}

// RoundTrip sends a request once, to one node.
func (c *consoleTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	node, err := c.node(r.Context())
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host, r.Host = node.base.Scheme, node.base.Host, ""
	if err := c.operator.authorize(r); err != nil {
		return nil, err
	}
	return node.client.Transport.RoundTrip(r)
}
