/* Builds an OpenSSL context from PEM texts, with the settings that Node uses for its own TLS sockets. */
#include "io.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>

/* A session can be resumed with a client certificate only if the context has an ID. */
static const unsigned char SESSION_CONTEXT[] = "holdfast";

/* Keeps OpenSSL from asking the terminal for the passphrase of an encrypted key. */
static int no_passphrase(char *, int, int, void *) {
  return -1;
}

static BIO *open_pem(Bytes pem) {
  return pem.length == 0 || pem.length > INT_MAX ? NULL : BIO_new_mem_buf(pem.bytes, (int)pem.length);
}

static X509 *next_certificate(BIO *pem) {
  X509 *certificate = pem == NULL ? NULL : PEM_read_bio_X509_AUX(pem, NULL, no_passphrase, NULL);
  /* The end of the text is reported as an error too. */
  if (certificate == NULL) ERR_clear_error();
  return certificate;
}

static bool use_chain(SSL_CTX *context, Bytes chain) {
  BIO *pem = open_pem(chain);
  X509 *certificate = next_certificate(pem);
  bool is_valid = certificate != NULL && SSL_CTX_use_certificate(context, certificate) == 1;
  X509_free(certificate);
  while (is_valid && (certificate = next_certificate(pem)) != NULL) {
    is_valid = SSL_CTX_add1_chain_cert(context, certificate) == 1;
    X509_free(certificate);
  }
  BIO_free(pem);
  return is_valid;
}

static bool use_key(SSL_CTX *context, Bytes text) {
  BIO *pem = open_pem(text);
  EVP_PKEY *key = pem == NULL ? NULL : PEM_read_bio_PrivateKey(pem, NULL, no_passphrase, NULL);
  bool is_valid = key != NULL && SSL_CTX_use_PrivateKey(context, key) == 1 && SSL_CTX_check_private_key(context) == 1;
  EVP_PKEY_free(key);
  BIO_free(pem);
  return is_valid;
}

static bool trust(SSL_CTX *context, const TlsSettings *settings) {
  BIO *pem = open_pem(settings->trusted);
  bool is_valid = true;
  X509 *certificate;
  while (is_valid && (certificate = next_certificate(pem)) != NULL) {
    is_valid = X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate) == 1 &&
               (!settings->lists_trusted || SSL_CTX_add_client_CA(context, certificate) == 1);
    X509_free(certificate);
  }
  BIO_free(pem);
  return is_valid;
}

/* OpenSSL stores the name in a TLS 1.2 session only if the server accepts it. */
static int accept_server_name(SSL *, int *, void *) {
  return SSL_TLSEXT_ERR_OK;
}

/* A resumption verifies no certificate, so a session whose certificate has expired needs a full handshake. */
static SSL_TICKET_RETURN check_ticket(SSL *, SSL_SESSION *session, const unsigned char *, size_t,
                                      SSL_TICKET_STATUS status, void *) {
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) return SSL_TICKET_RETURN_IGNORE_RENEW;
  const X509 *peer = SSL_SESSION_get0_peer(session);
  if (peer != NULL && X509_cmp_current_time(X509_get0_notAfter(peer)) <= 0) return SSL_TICKET_RETURN_IGNORE_RENEW;
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

static bool configure(SSL_CTX *context, const TlsSettings *settings) {
  SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  /* Clients resume sessions with tickets, which need no memory here. */
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_verify(context, settings->verify, NULL);
  SSL_CTX_set_tlsext_servername_callback(context, accept_server_name);
  return SSL_CTX_set_session_ticket_cb(context, NULL, check_ticket, NULL) == 1 &&
         SSL_CTX_set_session_id_context(context, SESSION_CONTEXT, sizeof SESSION_CONTEXT) == 1 &&
         SSL_CTX_set_min_proto_version(context, settings->min_version) == 1 &&
         SSL_CTX_set_ciphersuites(context, settings->suites) == 1 &&
         (settings->ciphers[0] == '\0' || SSL_CTX_set_cipher_list(context, settings->ciphers) == 1);
}

/* Returns null and sets `failure` to a static text if the settings are unusable. */
SSL_CTX *tls_new_context(const TlsSettings *settings, const char **failure) {
  ERR_clear_error();
  SSL_CTX *context = SSL_CTX_new(TLS_method());
  bool is_valid = context != NULL && configure(context, settings) && use_chain(context, settings->chain) &&
                  use_key(context, settings->key) && trust(context, settings);
  if (!is_valid) {
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    *failure = reason == NULL ? "the certificate or the key is not valid PEM" : reason;
    SSL_CTX_free(context);
    context = NULL;
  }
  ERR_clear_error();
  return context;
}
