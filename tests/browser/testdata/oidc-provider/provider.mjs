// An identity provider for the tests. Arguments: the issuer, the bank's customer-url and the client's secret.
// Its form takes any password. The login customer-7 is the bank's customer 7; any other login has no claim.
import crypto from 'node:crypto';
import { register } from 'node:module';

// The package is made for Node 22. Debian 12 has Node 18, which lacks three things that it uses.
globalThis.crypto ??= crypto.webcrypto;
URL.parse ??= (url, base) => (URL.canParse(url, base) ? new URL(url, base) : null);
if (!crypto.hash) {
  const moduleOf = (source) => `data:text/javascript,${encodeURIComponent(source)}`;
  const withHash = moduleOf(`export * from 'crypto';
    import { createHash } from 'crypto';
    export const hash = (name, data, encoding) => createHash(name).update(data).digest(encoding);`);
  register(moduleOf(`export const resolve = (name, context, next) => next(name === 'node:crypto' ? "${withHash}" : name, context);`));
}
const { Provider } = await import('oidc-provider');

const [issuer, bank, secret] = process.argv.slice(2);

const provider = new Provider(issuer, {
  clients: [{
    client_id: 'netbank',
    client_secret: secret,
    redirect_uris: [`${bank}/provider/return`],
    post_logout_redirect_uris: [`${bank}/signed-out`],
  }],
  pkce: { required: () => true },
  claims: { openid: ['sub'], bank: ['customer_id'] },
  conformIdTokenClaims: false, // or a scope's claims would be only at the userinfo endpoint
  findAccount: (ctx, sub) => ({ accountId: sub, claims: () => ({ sub, customer_id: sub.match(/^customer-(\d+)$/)?.[1] }) }),
  // A bank does not ask its customers for consent to its own site.
  async loadExistingGrant(ctx) {
    const grant = new provider.Grant({ clientId: ctx.oidc.client.clientId, accountId: ctx.oidc.session.accountId });
    grant.addOIDCScope('openid bank');
    await grant.save();
    return grant;
  },
});

// The package's pages would fetch a font from the internet.
provider.use(async (ctx, next) => {
  await next();
  if (typeof ctx.body === 'string') {
    ctx.body = ctx.body.replaceAll(/@import url\(.*?\);/g, '');
  }
});

// A failed test shows this.
for (const event of ['server_error', 'authorization.error', 'grant.error']) {
  provider.on(event, (ctx, error) => console.error(event, error.error_detail ?? error));
}

const { hostname, port } = new URL(issuer);
provider.listen(port, hostname);
