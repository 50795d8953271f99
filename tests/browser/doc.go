// Package browser drives the real programs with a real browser: a bank, a core and a shop as netbank-lab runs them, and
// a headless Chromium that goes from the shop to the bank and back, in Chinese and English, with and without
// JavaScript, by mouse and by keyboard, and that lets axe-core look at every page.
//
// Customers also sign in at two identity providers that share no code with netbank: the npm package oidc-provider and,
// in `make test-long`, Keycloak.
//
// It holds tests only. They fail without what `make needs` installs, or for Keycloak `make needs SWEEP=`.
//
// NETBANK_SCREENSHOTS names a folder for pictures of every page.
package browser
