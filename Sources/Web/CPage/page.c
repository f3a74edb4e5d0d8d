#include "CPage.h"

// The compiler puts the files into the binary, so a node needs no directory beside it. Each file below `files` has
// its three lines here; `TidyTests` looks for those that are missing.

#pragma clang diagnostic ignored "-Wc23-extensions"
#define FILE(path) { path, (const unsigned char[]) {
#define END , 0 } },

static const struct PageFile files[] = {
FILE("accounts/access-keys.js")
#embed "../app/accounts/access-keys.js"
END
FILE("accounts/actions.js")
#embed "../app/accounts/actions.js"
END
FILE("accounts/app-password.js")
#embed "../app/accounts/app-password.js"
END
FILE("accounts/password.js")
#embed "../app/accounts/password.js"
END
FILE("accounts/profile.js")
#embed "../app/accounts/profile.js"
END
FILE("accounts/second-factor.js")
#embed "../app/accounts/second-factor.js"
END
FILE("accounts/teams.js")
#embed "../app/accounts/teams.js"
END
FILE("core/accounts.js")
#embed "../app/core/accounts.js"
END
FILE("core/api.js")
#embed "../app/core/api.js"
END
FILE("core/batch.js")
#embed "../app/core/batch.js"
END
FILE("core/changes.js")
#embed "../app/core/changes.js"
END
FILE("core/cluster.js")
#embed "../app/core/cluster.js"
END
FILE("core/dom.js")
#embed "../app/core/dom.js"
END
FILE("core/drive.js")
#embed "../app/core/drive.js"
END
FILE("core/early-answers.js")
#embed "../app/core/early-answers.js"
END
FILE("core/edges.js")
#embed "../app/core/edges.js"
END
FILE("core/format.js")
#embed "../app/core/format.js"
END
FILE("core/notifications.js")
#embed "../app/core/notifications.js"
END
FILE("core/places.js")
#embed "../app/core/places.js"
END
FILE("core/queries.js")
#embed "../app/core/queries.js"
END
FILE("core/remembered.js")
#embed "../app/core/remembered.js"
END
FILE("core/roles.js")
#embed "../app/core/roles.js"
END
FILE("core/route.js")
#embed "../app/core/route.js"
END
FILE("core/session.js")
#embed "../app/core/session.js"
END
FILE("core/sharing.js")
#embed "../app/core/sharing.js"
END
FILE("core/teams.js")
#embed "../app/core/teams.js"
END
FILE("core/title.js")
#embed "../app/core/title.js"
END
FILE("early.js")
#embed "../app/early.js"
END
FILE("favicon.svg")
#embed "../app/favicon.svg"
END
FILE("files/actions.js")
#embed "../app/files/actions.js"
END
FILE("files/breadcrumbs.js")
#embed "../app/files/breadcrumbs.js"
END
FILE("files/clipboard.js")
#embed "../app/files/clipboard.js"
END
FILE("files/drag-and-drop.js")
#embed "../app/files/drag-and-drop.js"
END
FILE("files/entries.js")
#embed "../app/files/entries.js"
END
FILE("files/file-list.js")
#embed "../app/files/file-list.js"
END
FILE("files/folder-chooser.js")
#embed "../app/files/folder-chooser.js"
END
FILE("files/folder.js")
#embed "../app/files/folder.js"
END
FILE("files/jobs.js")
#embed "../app/files/jobs.js"
END
FILE("files/kinds.js")
#embed "../app/files/kinds.js"
END
FILE("files/markdown-text.js")
#embed "../app/files/markdown-text.js"
END
FILE("files/markdown.js")
#embed "../app/files/markdown.js"
END
FILE("files/mass-deletions.js")
#embed "../app/files/mass-deletions.js"
END
FILE("files/name-order.js")
#embed "../app/files/name-order.js"
END
FILE("files/names.js")
#embed "../app/files/names.js"
END
FILE("files/order.js")
#embed "../app/files/order.js"
END
FILE("files/pictures.js")
#embed "../app/files/pictures.js"
END
FILE("files/place-feed.js")
#embed "../app/files/place-feed.js"
END
FILE("files/rename.js")
#embed "../app/files/rename.js"
END
FILE("files/text.js")
#embed "../app/files/text.js"
END
FILE("files/toolbar.js")
#embed "../app/files/toolbar.js"
END
FILE("files/versions.js")
#embed "../app/files/versions.js"
END
FILE("files/viewer.js")
#embed "../app/files/viewer.js"
END
FILE("forms.css")
#embed "../app/forms.css"
END
FILE("index.html")
#embed "../app/index.html"
END
FILE("link.css")
#embed "../app/link.css"
END
FILE("link.js")
#embed "../app/link.js"
END
FILE("lists.css")
#embed "../app/lists.css"
END
FILE("main.js")
#embed "../app/main.js"
END
FILE("page.css")
#embed "../app/page.css"
END
FILE("parts/connection-warning.js")
#embed "../app/parts/connection-warning.js"
END
FILE("parts/copy-field.js")
#embed "../app/parts/copy-field.js"
END
FILE("parts/dead-edge.js")
#embed "../app/parts/dead-edge.js"
END
FILE("parts/dialog.js")
#embed "../app/parts/dialog.js"
END
FILE("parts/form.js")
#embed "../app/parts/form.js"
END
FILE("parts/grid.js")
#embed "../app/parts/grid.js"
END
FILE("parts/key-help.js")
#embed "../app/parts/key-help.js"
END
FILE("parts/menu.js")
#embed "../app/parts/menu.js"
END
FILE("parts/new-password.js")
#embed "../app/parts/new-password.js"
END
FILE("parts/notices.js")
#embed "../app/parts/notices.js"
END
FILE("parts/qr-code.js")
#embed "../app/parts/qr-code.js"
END
FILE("parts/role-list.js")
#embed "../app/parts/role-list.js"
END
FILE("parts/selection-bar.js")
#embed "../app/parts/selection-bar.js"
END
FILE("parts/selection.js")
#embed "../app/parts/selection.js"
END
FILE("parts/tabs.js")
#embed "../app/parts/tabs.js"
END
FILE("parts/virtual-list.js")
#embed "../app/parts/virtual-list.js"
END
FILE("sharing/dialog.js")
#embed "../app/sharing/dialog.js"
END
FILE("sharing/links.js")
#embed "../app/sharing/links.js"
END
FILE("sharing/users.js")
#embed "../app/sharing/users.js"
END
FILE("sharing/refresher.js")
#embed "../app/sharing/refresher.js"
END
FILE("uploads.css")
#embed "../app/uploads.css"
END
FILE("uploads/chunks.js")
#embed "../app/uploads/chunks.js"
END
FILE("uploads/content.js")
#embed "../app/uploads/content.js"
END
FILE("uploads/pace.js")
#embed "../app/uploads/pace.js"
END
FILE("uploads/panel.js")
#embed "../app/uploads/panel.js"
END
FILE("uploads/plan.js")
#embed "../app/uploads/plan.js"
END
FILE("uploads/queue.js")
#embed "../app/uploads/queue.js"
END
FILE("uploads/readable.js")
#embed "../app/uploads/readable.js"
END
FILE("uploads/send-form.js")
#embed "../app/uploads/send-form.js"
END
FILE("uploads/sources.js")
#embed "../app/uploads/sources.js"
END
FILE("uploads/transfer.js")
#embed "../app/uploads/transfer.js"
END
FILE("uploads/turns.js")
#embed "../app/uploads/turns.js"
END
FILE("uploads/unfinished.js")
#embed "../app/uploads/unfinished.js"
END
FILE("uploads/unsent-list.js")
#embed "../app/uploads/unsent-list.js"
END
FILE("uploads/unsent.js")
#embed "../app/uploads/unsent.js"
END
FILE("uploads/uploader.js")
#embed "../app/uploads/uploader.js"
END
FILE("views/account.js")
#embed "../app/views/account.js"
END
FILE("views/activity.js")
#embed "../app/views/activity.js"
END
FILE("views/cluster.js")
#embed "../app/views/cluster.js"
END
FILE("views/files.js")
#embed "../app/views/files.js"
END
FILE("views/found.js")
#embed "../app/views/found.js"
END
FILE("views/invitation.js")
#embed "../app/views/invitation.js"
END
FILE("views/users.js")
#embed "../app/views/users.js"
END
FILE("views/shared-by-me.js")
#embed "../app/views/shared-by-me.js"
END
FILE("views/shared-with-me.js")
#embed "../app/views/shared-with-me.js"
END
FILE("views/shell.js")
#embed "../app/views/shell.js"
END
FILE("views/sign-in.js")
#embed "../app/views/sign-in.js"
END
FILE("views/teams.js")
#embed "../app/views/teams.js"
END
FILE("views/trash.js")
#embed "../app/views/trash.js"
END
{ 0, 0 }
};

const struct PageFile *pageFiles(void) { return files; }
