package config

import "testing"

func TestAllowedOrigins(t *testing.T) {
	for origin, valid := range map[string]bool{
		"https://app.example.org": true, "http://localhost:3000": true, "http://localhost:*": true,
		"https://*.example.org": true, "https://shop-*.example.org": true, "http://*.localhost:80": false,
		"http://*.localhost:81": true, "capacitor://localhost": true, "*": false, "https://*": false,
		"https://*.org": false, "https://*example.org": false, "https://example.*": false,
		"*://example.org": false, "app.example.org": false, "https://app.example.org/": false,
		"https://App.example.org": false, "https://app.example.org:443": false, "null": false,
	} {
		c := Default(env(nil))
		c.Gateway.AllowedOrigins = []string{origin}
		if err := c.Validate(); (err == nil) != valid {
			t.Errorf("%s: got %v", origin, err)
		}
	}
}
