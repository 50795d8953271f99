package message

import (
	"cmp"
	"encoding/json"
)

// Params are the values of a template's parameters, as a JSON object of strings. They are kept as text so that messages can
// be compared.
type Params string

// ParamsOf encodes values by their names.
func ParamsOf(values map[string]string) Params {
	object, _ := json.Marshal(values) // strings always can be
	return Params(object)
}

// MarshalJSON writes the object.
func (p Params) MarshalJSON() ([]byte, error) { return []byte(cmp.Or(p, "{}")), nil }

// UnmarshalJSON reads an object of strings.
func (p *Params) UnmarshalJSON(object []byte) error {
	values := map[string]string{}
	err := json.Unmarshal(object, &values)
	*p = ParamsOf(values)
	return err
}
