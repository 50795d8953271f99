// Package reference embeds the OpenAPI document that the lab's sandbox shows as a page.
package reference

import _ "embed"

// PartnerAPI is openapi.yaml.
//
//go:embed openapi.yaml
var PartnerAPI string
