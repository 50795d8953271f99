package customer

import (
	"slices"
	"strings"

	"netbank/frontend/message"
	"netbank/frontend/web"
)

// textMessage returns a message without id and number, both as a text and as a template with its parameters.
func textMessage(site *web.Site, locale web.Locale, bank, key string, args []string) message.Message {
	args = withoutSignatures(args)
	if locale == web.English {
		args = inGSMAlphabet(args)
	}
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

// signatureBrackets replaces the brackets that mark the sender's signature. Providers may refuse a message with a second one.
var signatureBrackets = strings.NewReplacer("【", "（", "】", "）", "〖", "（", "〗", "）", "［", "（", "］", "）", "[", "(", "]", ")")

// withoutSignatures applies signatureBrackets to the arguments of a sentence.
func withoutSignatures(args []string) []string {
	args = slices.Clone(args)
	for i := 1; i < len(args); i += 2 {
		args[i] = signatureBrackets.Replace(args[i])
	}
	return args
}

// gsmNotation replaces what the pages' notation has beyond the GSM 7-bit alphabet (3GPP TS 23.038). A single such character
// makes the parts of a message hold 67 characters instead of 153.
var gsmNotation = strings.NewReplacer("\u00a0", " ", "•", "*")

// inGSMAlphabet applies gsmNotation to the arguments of a sentence. Names stay as their owners write them.
func inGSMAlphabet(args []string) []string {
	args = slices.Clone(args)
	for i := 0; i+1 < len(args); i += 2 {
		if !slices.Contains([]string{"Name", "Partner", "Payee"}, args[i]) {
			args[i+1] = gsmNotation.Replace(args[i+1])
		}
	}
	return args
}
