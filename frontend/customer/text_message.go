package customer

import (
	"strings"

	"netbank/frontend/message"
	"netbank/frontend/web"
)

// textMessage returns a message without id and number, both as a text and as a template with its parameters.
func textMessage(site *web.Site, locale web.Locale, bank, key string, args []string) message.Message {
	template, params := site.Template(locale, key, bank), map[string]string{}
	for _, name := range template.Params {
		for i := 0; i+1 < len(args); i += 2 {
			if strings.EqualFold(args[i], name) {
				params[name] = args[i+1]
			}
		}
	}
	return message.Message{Text: site.Text(locale, key, append(args, "Bank", bank)...), Template: template.Name, Params: message.ParamsOf(params)}
}
