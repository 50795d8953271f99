// Package provider is a simulated OpenID Connect provider for the demo, tests and benchmarks. It has one client, keeps nothing on
// disk, and must never sign in real customers. It starts no goroutine, so it works in virtual time and needs no closing.
//
//	p := provider.New(provider.Config{
//		Issuer: issuer, ClientID: "netbank", ClientSecret: "secret", Claim: "customer_id",
//		ReturnURL: bank + oidc.ReturnPath, SignedOutURL: bank + oidc.SignedOutPath,
//		Authenticate: func(username, password string) (uint64, bool) { return 7, password == "right" },
//	})
//	// Serve p at the issuer's address, and then:
//	client := oidc.New(oidc.Config{
//		Issuer: issuer, ClientID: "netbank", Secret: func() string { return "secret" }, Claim: "customer_id",
//		PublicURL: bank, Transport: transport,
//	})
//	client.Probe(ctx) // or go client.Run(ctx)
//	address, _ := client.SignInURL(trip, "state", "en")
//	answer, _ := browser.PostForm(address, url.Values{"username": {"ann"}, "password": {"right"}}) // follows no redirect
//	back, _ := answer.Location()
//	customer, err := client.Identify(trip, back.Query().Get("code"), back.Query().Get("iss"), took)
//
// The form is posted to the address at which it is shown. A wrong password shows it again, with status 200 and an element of the
// role "alert". The link with the id "cancel" returns with error=access_denied.
package provider
