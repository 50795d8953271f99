package config

import (
	"slices"
	"strings"

	"netbank/internal/exit"
	"netbank/internal/oidc"
	"netbank/internal/secretfile"
)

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

// CheckIdentityProvider refuses invalid flags.
func (f *IdentityProvider) CheckIdentityProvider() error {
	texts := f.OIDCIssuer + f.OIDCClientID + f.OIDCSecretFile + f.OIDCCustomerClaim + f.OIDCPasswordURL
	if texts == "" && len(f.OIDCScopes) == 0 && !f.OIDCSecretInBody && !f.OIDCPasskeys {
		return nil
	}
	var missing []string
	for flag, value := range map[string]string{
		"--oidc-issuer": f.OIDCIssuer, "--oidc-client-id": f.OIDCClientID, "--oidc-secret-file": f.OIDCSecretFile, "--oidc-customer-claim": f.OIDCCustomerClaim,
	} {
		if value == "" {
			missing = append(missing, flag)
		}
	}
	slices.Sort(missing)
	issuer, isDiscovery := strings.CutSuffix(f.OIDCIssuer, oidc.DiscoveryPath)
	switch err := oidc.CheckURL(f.OIDCIssuer); {
	case len(missing) > 0:
		return exit.Usage("an identity provider also needs %s; add what is missing, or remove all settings that begin with oidc-", strings.Join(missing, ", "))
	case err != nil:
		return FlagError("--oidc-issuer", err)
	case strings.ContainsAny(f.OIDCIssuer, "?# "):
		return exit.Usage("--oidc-issuer has a query, a fragment or a space; write only https://HOST[:PORT]/PATH")
	case isDiscovery:
		return exit.Usage("--oidc-issuer is the address of the discovery document; write the issuer that it names, probably %s", issuer)
	case slices.Contains(profileClaims, f.OIDCCustomerClaim):
		return exit.Usage("--oidc-customer-claim is %s, which users can often change, and so become another customer; "+
			"name a claim that only the provider's administrators can set", f.OIDCCustomerClaim)
	case slices.Contains(protocolClaims, f.OIDCCustomerClaim):
		return exit.Usage("--oidc-customer-claim is %s, which describes the token; name the claim that holds the customer's id", f.OIDCCustomerClaim)
	case f.OIDCPasswordURL != "":
		return FlagError("--oidc-password-url", oidc.CheckURL(f.OIDCPasswordURL))
	}
	return nil
}

// profileClaims are the standard claims about a user (OpenID Connect Core 1.0, section 5.1), except sub.
var profileClaims = []string{
	"name", "given_name", "family_name", "middle_name", "nickname", "preferred_username", "profile", "picture", "website", "email", "email_verified",
	"gender", "birthdate", "zoneinfo", "locale", "phone_number", "phone_number_verified", "address", "updated_at",
}

// protocolClaims are those of every ID token (section 2), except sub. Some are numbers, which would pass for an id.
var protocolClaims = []string{"iss", "aud", "exp", "iat", "nbf", "jti", "auth_time", "nonce", "acr", "amr", "azp", "sid"}

// OIDCSecret reads --oidc-secret-file; empty: there is no provider.
func (f *IdentityProvider) OIDCSecret() (string, error) {
	secret, err := readLine("--oidc-secret-file", f.OIDCSecretFile)
	if err == nil && secret == "" && f.OIDCSecretFile != "" {
		return "", FlagError("--oidc-secret-file", secretfile.NoSecret(f.OIDCSecretFile))
	}
	return secret, err
}
