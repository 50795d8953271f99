package passkeytest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/json"
)

type settings Authenticator // without its methods

type stored struct {
	settings
	Keys []storedKey
}

type storedKey struct {
	ID, Handle string
	Private    []byte
}

// MarshalJSON includes the private keys, so that another process can sign with them.
func (a *Authenticator) MarshalJSON() ([]byte, error) {
	s := stored{settings: settings(*a)}
	for _, k := range a.keys {
		private, err := k.key.Bytes()
		if err != nil {
			return nil, err
		}
		s.Keys = append(s.Keys, storedKey{k.id, k.handle, private})
	}
	return json.Marshal(s)
}

// UnmarshalJSON reads what MarshalJSON has written.
func (a *Authenticator) UnmarshalJSON(text []byte) error {
	var s stored
	if err := json.Unmarshal(text, &s); err != nil {
		return err
	}
	*a = Authenticator(s.settings)
	for _, k := range s.Keys {
		key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), k.Private)
		if err != nil {
			return err
		}
		a.keys = append(a.keys, passkey{k.ID, k.Handle, key})
	}
	return nil
}
