// Package loopback serves pages to one browser on this machine, and to no other local user or web page.
//
//	http://A.localhost:PORT/CODE   the link; works once, and leads to
//	http://B.localhost:PORT/CODE   works once, sets the cookie, and leads to
//	http://B.localhost:PORT/       the pages; each request needs the name B and the cookie
//
// The names and the codes are random. Browsers resolve names under localhost to loopback (RFC 6761, section 6.3).
//
// Why not 127.0.0.1: a browser sends a host's cookies to all of its ports (RFC 6265, section 8.5), and so to any user's server.
// An earlier owner of the port may also have left a service worker at that origin. Why two names: the link stays in a terminal,
// and whoever knows B can lead the browser, with the cookie, to another port.
package loopback
