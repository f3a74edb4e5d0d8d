#include "COpenSSLShim.h"

#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <string.h>

static int buffers_write(BIO *bio, const char *bytes, int count) {
    holdfast_tls_buffers *buffers = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    size_t space = buffers->out_capacity - buffers->out_end;
    if (space == 0) {
        BIO_set_retry_write(bio);
        return -1;
    }
    size_t taken = (size_t)count < space ? (size_t)count : space;
    memcpy(buffers->out + buffers->out_end, bytes, taken);
    buffers->out_end += taken;
    return (int)taken;
}

static int buffers_read(BIO *bio, char *bytes, int count) {
    holdfast_tls_buffers *buffers = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    size_t taken = 0;
    if (count > 0) taken = buffers->pull(buffers->source, (uint8_t *)bytes, (size_t)count);
    if (taken > 0) return (int)taken;
    BIO_set_retry_read(bio);
    return -1;
}

static long buffers_control(BIO *bio, int command, long number, void *pointer) {
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static int buffers_create(BIO *bio) {
    BIO_set_init(bio, 1);
    return 1;
}

static BIO_METHOD *buffers_method;
static pthread_once_t buffers_once = PTHREAD_ONCE_INIT;

static void make_buffers_method(void) {
    BIO_METHOD *method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers");
    if (!method) return;
    BIO_meth_set_write(method, buffers_write);
    BIO_meth_set_read(method, buffers_read);
    BIO_meth_set_ctrl(method, buffers_control);
    BIO_meth_set_create(method, buffers_create);
    buffers_method = method;
}

BIO *holdfast_tls_bio(holdfast_tls_buffers *buffers) {
    pthread_once(&buffers_once, make_buffers_method);
    BIO *bio = buffers_method ? BIO_new(buffers_method) : NULL;
    if (bio) BIO_set_data(bio, buffers);
    return bio;
}

static int choose_protocol(SSL *ssl, const unsigned char **chosen, unsigned char *chosen_count,
                           const unsigned char *offered, unsigned offered_count, void *argument) {
    (void)ssl, (void)argument;
    static const unsigned char ours[] = "\x02h2\x08http/1.1";
    int result = SSL_select_next_proto((unsigned char **)chosen, chosen_count, ours,
                                       sizeof ours - 1, offered, offered_count);
    return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

void holdfast_ssl_ctx_offer_http2(SSL_CTX *context) {
    SSL_CTX_set_alpn_select_cb(context, choose_protocol, NULL);
}

static int switch_by_name(SSL *ssl, int *alert, void *named) {
    (void)alert;
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    if (!name || X509_check_host(SSL_CTX_get0_certificate(named), name, 0, 0, NULL) != 1) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    return SSL_set_SSL_CTX(ssl, named) ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

void holdfast_ssl_ctx_switch_by_name(SSL_CTX *context, SSL_CTX *named) {
    SSL_CTX_set_tlsext_servername_callback(context, switch_by_name);
    SSL_CTX_set_tlsext_servername_arg(context, named);
}

int holdfast_ssl_uses_http2(const SSL *ssl) {
    const unsigned char *name;
    unsigned count;
    SSL_get0_alpn_selected(ssl, &name, &count);
    return count == 2 && memcmp(name, "h2", 2) == 0;
}

int holdfast_ssl_ctx_only_tls13(SSL_CTX *context) {
    return SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) == 1;
}

int holdfast_ssl_ctx_allow_tls12(SSL_CTX *context) {
    // During a renegotiation, a write could have to wait for input.
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
    return SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
           SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1;
}

void holdfast_ssl_ctx_set_modes(SSL_CTX *context) {
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                  SSL_MODE_RELEASE_BUFFERS);
}

// The read buffer stays at the size of one record, because OpenSSL 3.0 moves all remaining bytes to
// the front of the buffer before it decrypts the next record (ssl3_read_n, for alignment).
void holdfast_ssl_ctx_read_ahead(SSL_CTX *context) { SSL_CTX_set_read_ahead(context, 1); }

void holdfast_ssl_ctx_without_session_cache(SSL_CTX *context) {
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
}

int holdfast_ssl_set_server_name(SSL *ssl, const char *name) {
    return SSL_set_tlsext_host_name(ssl, name) == 1;
}

int holdfast_ssl_ctx_add_chain_certificate(SSL_CTX *context, X509 *certificate) {
    return SSL_CTX_add1_chain_cert(context, certificate) == 1;
}

long holdfast_bio_contents(BIO *bio, const char **bytes) {
    return BIO_get_mem_data(bio, (char **)bytes);
}

EVP_PKEY *holdfast_make_p256_key(void) { return EVP_EC_gen("P-256"); }

long holdfast_certificate_uri(X509 *certificate, char *out, size_t capacity) {
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    if (!names) return -1;
    long length = -1;
    int uris = 0;
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type != GEN_URI) continue;
        const ASN1_IA5STRING *uri = name->d.uniformResourceIdentifier;
        int count = ASN1_STRING_length(uri);
        uris++;
        if (count < 0 || (size_t)count > capacity) continue;
        memcpy(out, ASN1_STRING_get0_data(uri), (size_t)count);
        length = count;
    }
    GENERAL_NAMES_free(names);
    return uris == 1 ? length : -1;
}

int holdfast_certificate_relative_points(const X509 *certificate) {
    CRL_DIST_POINTS *points =
        X509_get_ext_d2i(certificate, NID_crl_distribution_points, NULL, NULL);
    int count = 0;
    for (int i = 0; i < sk_DIST_POINT_num(points); i++) {
        const DIST_POINT_NAME *name = sk_DIST_POINT_value(points, i)->distpoint;
        // Type 0 is a full name.
        if (name && name->type != 0) count++;
    }
    CRL_DIST_POINTS_free(points);
    return count;
}
