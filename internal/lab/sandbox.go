package lab

import (
	"net"
	"net/http"

	"netbank/bench/demo"
	"netbank/internal/agent/config"
	"netbank/internal/lab/sandbox"
)

// prepareWebhookSecret gives the demo partner a secret if it needs one. It stays the same from start to start.
func (d *Dev) prepareWebhookSecret() error {
	if !d.Sandbox && !d.RecommendedWebhooks {
		return nil
	}
	file := d.path("webhook.token")
	if err := config.EnsureToken(file); err != nil {
		return err
	}
	token, err := config.ReadToken(file)
	d.webhookSecret = "whsec_" + token // 64 hexadecimal digits are also base64
	return err
}

// notificationURIs returns the addresses at which the demo partner may get webhooks.
func (d *Dev) notificationURIs() []string {
	if !d.Sandbox {
		return []string{"http://" + d.NotifyAddr + "/webhook"}
	}
	_, port, _ := net.SplitHostPort(d.NotifyAddr)
	return []string{"http://" + d.NotifyAddr + "/", "http://localhost:" + port + "/"}
}

// sandboxURL is empty if the bank is no sandbox.
func (d *Dev) sandboxURL() string {
	if !d.Sandbox {
		return ""
	}
	return "http://" + d.ShopAddr + sandbox.Path
}

// aboutSandbox returns its line of the welcome text.
func (d *Dev) aboutSandbox() string {
	if !d.Sandbox {
		return ""
	}
	return "    API reference, sandbox      " + d.sandboxURL() + "\n"
}

// mountSandbox adds the sandbox's pages to those of the shop.
func (d *Dev) mountSandbox(mux *http.ServeMux) error {
	if !d.Sandbox {
		return nil
	}
	file, err := demo.Load(d.DataDir)
	if err != nil {
		return err
	}
	pages, err := sandbox.Handler(file)
	if err == nil {
		mux.Handle(sandbox.Path, pages)
	}
	return err
}
