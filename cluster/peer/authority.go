package peer

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"time"
)

// Bounds of certificates.
const (
	// CertificateLifetime is how long a node's certificate is valid. It is short, so that a leaked one is soon useless.
	CertificateLifetime = 30 * 24 * time.Hour
	// AuthorityLifetime is how long an authority's certificate is valid. Operators decide about rotations; they need
	// not wait for this.
	AuthorityLifetime = 10 * 365 * 24 * time.Hour
	// AuthoritiesMax is the number of authorities that a node trusts at once: the current one, and a second during a
	// rotation.
	AuthoritiesMax = 2
	// RequestBytesMax is the greatest size of a certificate request. Those of netbank have about 260 bytes.
	RequestBytesMax = 2 << 10
	// CertificateBytesMax is the greatest size of a certificate. Those of netbank have about 500 bytes.
	CertificateBytesMax = 4 << 10
	// ClockSkewMax is how long before its creation a certificate is already valid, for nodes whose clocks are behind. A
	// machine that mistakes its local time for UTC is hours off, until its clock is set over the network.
	ClockSkewMax = 24 * time.Hour
)

// The purposes for which keys are sealed.
const (
	// AuthorityPurpose is the purpose under which an authority is sealed.
	AuthorityPurpose = "cluster-authority"
	purposeIdentity  = "node-identity"
)

// Sealer seals a secret for storage. *kek.Key implements it.
type Sealer interface {
	Seal(purpose string, secret []byte) []byte
}

// Opener opens secrets that a Sealer sealed for the same purpose. *kek.Key implements it.
type Opener interface {
	Open(purpose string, sealed []byte) ([]byte, error)
}

// Fingerprint is the SHA-256 of a certificate, as shown by `openssl x509 -fingerprint -sha256`.
type Fingerprint [sha256.Size]byte

// String returns 64 hexadecimal digits.
func (f Fingerprint) String() string { return hex.EncodeToString(f[:]) }

// FingerprintOf returns the fingerprint of a certificate in DER.
func FingerprintOf(der []byte) Fingerprint { return sha256.Sum256(der) }

// Authority signs the certificates of one cluster's nodes. It is immutable and safe for concurrent use.
type Authority struct {
	cluster string
	cert    *x509.Certificate
	key     *ecdsa.PrivateKey
}

// NewAuthority creates an authority for a cluster, valid from now.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	if err := CheckCluster(cluster); err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("peer: %w", err)
	}
	serial := newSerial()
	template := &x509.Certificate{
		SerialNumber: serial,
		// The number in the name distinguishes the two authorities of a rotation, for people and when chains are built.
		Subject:               pkix.Name{Organization: []string{cluster}, CommonName: fmt.Sprintf("netbank authority %.8x", serial.Bytes())},
		NotBefore:             now.Add(-ClockSkewMax).UTC(),
		NotAfter:              now.Add(AuthorityLifetime).UTC(),
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("peer: %w", err)
	}
	cert, err := parseAuthority(der)
	if err != nil {
		return nil, err
	}
	return &Authority{cluster: cluster, cert: cert, key: key}, nil
}

func newSerial() *big.Int {
	var b Serial
	rand.Read(b[:])
	b[0] &= 0x7f // positive in DER without a leading zero byte
	return new(big.Int).SetBytes(b[:])
}

// parseAuthority parses and checks an authority's certificate.
func parseAuthority(der []byte) (*x509.Certificate, error) {
	if len(der) > CertificateBytesMax {
		return nil, fmt.Errorf("%w: an authority's certificate has %d bytes, at most %d are read", ErrIdentity, len(der), CertificateBytesMax)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("%w: an authority's certificate cannot be read: %w", ErrIdentity, err)
	}
	if !c.IsCA || !c.BasicConstraintsValid || c.KeyUsage&x509.KeyUsageCertSign == 0 || len(c.Subject.Organization) != 1 || !knownKey(c.PublicKey) {
		return nil, fmt.Errorf("%w: the certificate %q is not one of a netbank authority", ErrIdentity, clip(c.Subject.String(), 128))
	}
	return c, nil
}

// knownKey reports whether a public key is of a kind whose signatures are cheap to verify. An attacker could choose an
// RSA key for which this is expensive.
func knownKey(public any) bool {
	switch k := public.(type) {
	case *ecdsa.PublicKey:
		return k.Curve == elliptic.P256()
	case ed25519.PublicKey:
		return true
	}
	return false
}

// Certificate returns the authority's own certificate in DER. It is not secret.
func (a *Authority) Certificate() []byte { return a.cert.Raw }

// NotAfter returns the time at which the authority's certificate expires. Certificates that it signs do not outlive it.
func (a *Authority) NotAfter() time.Time { return a.cert.NotAfter }

// Fingerprint returns the fingerprint of the authority's certificate.
func (a *Authority) Fingerprint() Fingerprint { return FingerprintOf(a.cert.Raw) }

// sealedAuthority is the plaintext of a sealed authority, in DER.
type sealedAuthority struct {
	Version     int
	Key         []byte // PKCS #8
	Certificate []byte
}

// Seal returns key and certificate in sealed form, for storage in the journal or a file.
func (a *Authority) Seal(s Sealer) ([]byte, error) {
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, fmt.Errorf("peer: %w", err)
	}
	plain, err := asn1.Marshal(sealedAuthority{1, key, a.cert.Raw})
	if err != nil {
		return nil, fmt.Errorf("peer: %w", err)
	}
	defer clear(plain)
	defer clear(key)
	return s.Seal(AuthorityPurpose, plain), nil
}

// OpenAuthority opens an authority that Authority.Seal sealed.
func OpenAuthority(o Opener, sealed []byte) (*Authority, error) {
	plain, err := o.Open(AuthorityPurpose, sealed)
	if err != nil {
		return nil, fmt.Errorf("peer: open the cluster's authority: %w", err)
	}
	defer clear(plain)
	var v sealedAuthority
	if rest, err := asn1.Unmarshal(plain, &v); err != nil || len(rest) > 0 || v.Version != 1 {
		return nil, fmt.Errorf("%w: the sealed authority has a form that this version does not know; if a newer netbank wrote it, run that version", ErrIdentity)
	}
	key, err := parseKey(v.Key)
	if err != nil {
		return nil, err
	}
	cert, err := parseAuthority(slices.Clone(v.Certificate)) // cloned, because it may alias plain
	if err != nil {
		return nil, err
	}
	if !key.PublicKey.Equal(cert.PublicKey) {
		return nil, fmt.Errorf("%w: the authority's key does not belong to its certificate", ErrIdentity)
	}
	return &Authority{cluster: cert.Subject.Organization[0], cert: cert, key: key}, nil
}

func parseKey(pkcs8 []byte) (*ecdsa.PrivateKey, error) {
	parsed, err := x509.ParsePKCS8PrivateKey(pkcs8)
	key, ok := parsed.(*ecdsa.PrivateKey)
	if err != nil || !ok || key.Curve != elliptic.P256() {
		return nil, fmt.Errorf("%w: not an ECDSA key on P-256", ErrIdentity)
	}
	return key, nil
}

// Issued is a new certificate.
type Issued struct {
	Certificate []byte // DER
	Serial      Serial
	NotAfter    time.Time
}

// Issue signs a certificate for the key in a certificate request. It ignores everything else in the request: the
// cluster decides on the subject, to. Errors are ErrRequest, or describe what is wrong with to.
func (a *Authority) Issue(request []byte, to Subject, now time.Time) (Issued, error) {
	csr, err := checkRequest(request)
	if err != nil {
		return Issued{}, err
	}
	if err := to.check(); err != nil {
		return Issued{}, err
	}
	if to.Cluster != a.cluster {
		return Issued{}, fmt.Errorf("peer: the authority of cluster %q issues nothing for %q", a.cluster, to.Cluster)
	}
	until := now.Add(CertificateLifetime)
	if until.After(a.cert.NotAfter) {
		until = a.cert.NotAfter
	}
	if !now.Before(until) {
		return Issued{}, fmt.Errorf("%w: the authority's own certificate ended at %s; rotate the authority", ErrLapsed, a.cert.NotAfter.Format(time.RFC3339))
	}
	template := &x509.Certificate{
		SerialNumber:          newSerial(),
		Subject:               pkix.Name{Organization: []string{a.cluster}, CommonName: Name(to.Node)},
		NotBefore:             now.Add(-ClockSkewMax).UTC(),
		NotAfter:              until.UTC(),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	template.URIs = append(template.URIs, to.uri())
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, csr.PublicKey, a.key)
	if err != nil {
		return Issued{}, fmt.Errorf("peer: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return Issued{}, fmt.Errorf("peer: %w", err)
	}
	serial, _ := serialOf(cert)
	return Issued{Certificate: der, Serial: serial, NotAfter: cert.NotAfter}, nil
}

// checkRequest parses a certificate request and verifies that its sender has the private key.
func checkRequest(der []byte) (*x509.CertificateRequest, error) {
	if len(der) > RequestBytesMax {
		return nil, fmt.Errorf("%w: the certificate request has %d bytes, at most %d are read", ErrRequest, len(der), RequestBytesMax)
	}
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return nil, fmt.Errorf("%w: the certificate request cannot be read: %w", ErrRequest, err)
	}
	if !knownKey(csr.PublicKey) {
		return nil, fmt.Errorf("%w: the key of a certificate request must be ECDSA on P-256 or Ed25519", ErrRequest)
	}
	if err := csr.CheckSignature(); err != nil {
		return nil, fmt.Errorf("%w: the certificate request is not signed with its own key: %w", ErrRequest, err)
	}
	return csr, nil
}

// newRequest creates a key and a certificate request for it.
func newRequest() (*ecdsa.PrivateKey, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("peer: %w", err)
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return nil, nil, fmt.Errorf("peer: %w", err)
	}
	return key, csr, nil
}
