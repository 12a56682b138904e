package admin

import (
	"crypto/sha256"
	_ "embed" // for the files of the page
	"encoding/base64"
	"net/http"
	"regexp"
	"strings"
)

// The status page polls /overview and renders it. It is a single response with no external
// resources.
var (
	//go:embed page/page.html
	pageHTML string
	//go:embed page/page.css
	pageStyle string
	//go:embed page/page.js
	overviewScript string
	//go:embed page/znodes.js
	znodesScript string
	//go:embed page/dev.js
	devScript string

	// pageScript joins the modules into one, which needs neither imports nor exports.
	pageScript = "'use strict'\n" + regexp.MustCompile(`(?m)^(import .*\n|export )`).ReplaceAllString(overviewScript+znodesScript+devScript, "")

	pageDocument = strings.NewReplacer("{{style}}", pageStyle, "{{script}}", pageScript).Replace(pageHTML)

	// pagePolicy allows only the embedded script and style, and requests only to this server.
	pagePolicy = "default-src 'none'; connect-src 'self'; img-src data:; style-src " + hashOf(pageStyle) + "; script-src " + hashOf(pageScript) +
		"; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)

// hashOf returns the Content-Security-Policy source for an inline style or script.
func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

func startPage(out http.ResponseWriter, _ *http.Request) {
	head := out.Header()
	head.Set("Content-Type", "text/html; charset=utf-8")
	head.Set("Content-Security-Policy", pagePolicy)
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Referrer-Policy", "no-referrer")
	head.Set("Cache-Control", "no-cache")
	_, _ = out.Write([]byte(pageDocument)) // an error means that the client is gone
}
