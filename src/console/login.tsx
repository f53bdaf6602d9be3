import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { get, setCredentials } from './api.ts';
import { Dialog } from './ui/dialog.tsx';
import { Icon } from './ui/icon.tsx';
import { Button } from './ui/parts.tsx';

interface Props {
  user: string | null;
  onChange: (user: string | null) => void;
}

export function Login({ user, onChange }: Props): VNode {
  const [isOpen, setOpen] = useState(false);
  const logOut = (): void => {
    setCredentials(null);
    onChange(null);
  };
  const logIn = async (field: (name: string) => string): Promise<void> => {
    setCredentials(`${field('user')}:${field('password')}`);
    try {
      await get('whoami', {}, AbortSignal.timeout(10_000));
    } catch (error) {
      logOut();
      throw error;
    }
    onChange(field('user'));
  };
  return (
    <>
      <Button onClick={user === null ? () => setOpen(true) : logOut}>
        <Icon name="user" />
        {user === null ? 'Log in' : `Log out ${user}`}
      </Button>
      {isOpen && (
        <Dialog title="Log in" action="Log in" onSubmit={logIn} onClose={() => setOpen(false)}>
          <p class="muted">
            Enter digest credentials, as for <code>addauth digest</code>. A wrong password is
            accepted, but matches no ACL.
          </p>
          <label>
            User
            <input name="user" autocomplete="username" required />
          </label>
          <label>
            Password
            <input name="password" type="password" autocomplete="current-password" />
          </label>
        </Dialog>
      )}
    </>
  );
}
