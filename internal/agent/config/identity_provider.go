package config

// IdentityProvider are the flags for customers who sign in at the bank's OpenID Connect provider. They must be the same on every node.
type IdentityProvider struct {
	OIDCIssuer        string   `name:"oidc-issuer" help:"Issuer of the bank's OpenID Connect provider, exactly as it names itself: https://HOST/PATH, or http on loopback. See docs/identity-provider.md. Default: no provider." group:"Identity provider:" placeholder:"URL"`
	OIDCClientID      string   `name:"oidc-client-id" help:"netbank's client id at the provider." group:"Identity provider:" placeholder:"ID"`
	OIDCSecretFile    string   `name:"oidc-secret-file" help:"File with the client's secret." type:"path" group:"Identity provider:"`
	OIDCSecretInBody  bool     `name:"oidc-secret-in-body" help:"Send the secret in the form (client_secret_post), and not in a header (client_secret_basic)." group:"Identity provider:"`
	OIDCCustomerClaim string   `name:"oidc-customer-claim" help:"Claim of the ID token that holds the id of an imported customer. Only the provider's administrators may be able to change it." group:"Identity provider:" placeholder:"NAME"`
	OIDCScopes        []string `name:"oidc-scopes" help:"Scopes to ask for beside openid, if the claim needs one." group:"Identity provider:" placeholder:"SCOPE"`
	OIDCPasswordURL   string   `name:"oidc-password-url" help:"The provider's page at which customers change their password. netbank's security page links to it." group:"Identity provider:" placeholder:"URL"`
	OIDCPasskeys      bool     `name:"oidc-passkeys" help:"Let netbank's passkeys sign in the provider's customers. That bypasses the provider and its locks. Default: they only confirm and freeze." group:"Identity provider:"`
}

// HasProvider reports whether customers can sign in at an identity provider.
func (c *Config) HasProvider() bool { return c.OIDCIssuer != "" }
